//! Information about processes from `/proc` (proc(5)).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use rustix::fs::{Mode, OFlags, open};
use rustix::process::getpid;

use super::files::read_start;

/// Number of the field `ppid` in `/proc/PID/stat`.
pub(super) const PARENT: usize = 4;
/// Number of the field `session`.
pub(super) const SESSION: usize = 6;
/// `flags` of the kernel.
pub(super) const FLAGS: usize = 9;

/// The IDs of all visible processes.
pub(super) fn pids(proc: &str) -> Vec<i32> {
    let Ok(dir) = open(proc, OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty()) else {
        return Vec::new();
    };
    let entries = rustix::fs::Dir::new(dir).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str().ok()?.parse().ok()).collect()
}

/// A number from `/proc/PID/stat`, by the number of the field in the manual, from 4 on. The second field, the name, may contain spaces and
/// parentheses.
pub(super) fn stat(proc: &str, pid: i32, field: usize) -> Option<u64> {
    // There are 52 mostly short numbers and a name of at most 64 bytes, and the requested fields are near the start.
    let stat = read_start(format!("{proc}/{pid}/stat"), 1024).ok()?;
    let after_name = stat.rsplit(|b| *b == b')').next()?;
    let mut fields = after_name.split(|b| *b == b' ').filter(|f| !f.is_empty());
    core::str::from_utf8(fields.nth(field.checked_sub(3)?)?).ok()?.trim_ascii_end().parse().ok()
}

/// The children of this process, their children, and so on.
pub(super) fn descendants() -> Vec<i32> {
    let parents: Vec<_> = pids("/proc").into_iter().map(|pid| (pid, stat("/proc", pid, PARENT))).collect();
    let mut found = Vec::from([getpid().as_raw_pid()]);
    let mut next = 0;
    while let Some(parent) = found.get(next).copied() {
        let is_child = |(_, of): &&(i32, Option<u64>)| *of == u64::try_from(parent).ok();
        found.extend(parents.iter().filter(is_child).map(|(pid, _)| *pid));
        next += 1;
    }
    found.split_off(1)
}

/// The memory in bytes that a process has filled for itself, without files and what it shares.
pub(super) fn own_memory(pid: i32) -> Option<u64> {
    let status = text(&format!("/proc/{pid}/status"))?;
    let kb = status.lines().find_map(|line| line.strip_prefix("RssAnon:"))?.trim().strip_suffix(" kB")?;
    Some(kb.parse::<u64>().ok()? << 10)
}

/// The content of a small text file, without trailing whitespace.
pub(super) fn text(path: &str) -> Option<String> {
    let text = String::from_utf8(read_start(path, 4096).ok()?).ok()?;
    Some(text.trim_ascii_end().into()).filter(|text: &String| !text.is_empty())
}
