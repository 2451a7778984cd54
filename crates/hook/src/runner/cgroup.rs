//! Resource usage of this container, from the files of its cgroup, version 1 or 2 (cgroups(7), Documentation/admin-guide/cgroup-v2.rst).
//!
//! Container runtimes mount a container's own cgroup at `/sys/fs/cgroup`. If they mount the whole tree, `/proc/self/cgroup` contains the path in it.

use alloc::format;
use alloc::string::String;

use super::environment::{self, Environment};
use super::files::read_start;
use super::proc::text;
use crate::protocol::Usage;

/// `memory.stat` has about 45 lines of at most 50 bytes; in version 1, the totals of the subtree come last.
const MAX_FILE: usize = 8 * 1024;

/// Limits of version 1 from here on mean "no limit": it stores the largest signed number, rounded down to pages.
const UNLIMITED: u64 = 1 << 62;

/// Where the cgroups of this process are.
struct Place {
    /// Usually `/sys/fs/cgroup`.
    root: String,
    /// Content of `/proc/self/cgroup`.
    own: String,
    is_second: bool,
}

impl Place {
    /// For tests, `GUARDIAN_CGROUP` and `GUARDIAN_PROC` replace `/sys/fs/cgroup` and `/proc`.
    fn of(env: &Environment) -> Self {
        let root = environment::path(env, b"GUARDIAN_CGROUP", "/sys/fs/cgroup");
        let own = text(&format!("{}/self/cgroup", environment::path(env, b"GUARDIAN_PROC", "/proc"))).unwrap_or_default();
        let is_second = text(&format!("{root}/cgroup.controllers")).is_some();
        Self { root, own, is_second }
    }

    /// The cgroup of this process for a controller. Version 2 has one for all.
    fn group<'a>(&'a self, controller: &'a str) -> Group<'a> {
        let controller = if self.is_second { "" } else { controller };
        Group { root: &self.root, controller, path: path(&self.own, controller) }
    }
}

/// The usage in the cgroup of this process.
pub(super) fn usage(env: &Environment) -> Usage {
    let place = Place::of(env);
    let usage = if place.is_second {
        second(&place.group(""))
    } else {
        first(&place.group("memory"), &place.group("cpu"), &place.group("cpuacct"))
    };
    Usage { memory_free_bytes: Memory { place, limit: usage.memory_limit_bytes }.free(), ..usage }
}

/// The memory of this container, to be read often.
pub(super) struct Memory {
    place: Place,
    limit: Option<u64>,
}

impl Memory {
    pub(super) fn of(env: &Environment) -> Self {
        let place = Place::of(env);
        let file = if place.is_second { "memory.max" } else { "memory.limit_in_bytes" };
        let limit = place.group("memory").number(file).filter(|limit| *limit < UNLIMITED);
        Self { place, limit }
    }

    /// Bytes that its processes can still take before the kernel kills one: what is not used, and what it knows of files, which it reclaims first.
    /// `None` without a limit.
    pub(super) fn free(&self) -> Option<u64> {
        let group = self.place.group("memory");
        let (used, cached) = if self.place.is_second {
            ("memory.current", ["inactive_file", "active_file", "slab_reclaimable"])
        } else {
            // Version 1 does not tell the last one.
            ("memory.usage_in_bytes", ["total_inactive_file", "total_active_file", "slab_reclaimable"])
        };
        let used = group.number(used)?;
        let stat = group.read("memory.stat").unwrap_or_default();
        let cached: u64 = cached.into_iter().filter_map(|name| field(&stat, name)).sum();
        Some(self.limit?.saturating_sub(used.saturating_sub(cached)))
    }
}

fn second(group: &Group<'_>) -> Usage {
    Usage {
        memory_bytes: group.number("memory.current"),
        reclaimable_bytes: group.field("memory.stat", "inactive_file"),
        memory_limit_bytes: group.number("memory.max"),
        oom_kills: group.field("memory.events", "oom_kill"),
        cpu_usage_us: group.field("cpu.stat", "usage_usec"),
        cpu_limit_millis: group.read("cpu.max").and_then(|text| {
            let (quota, period) = text.trim().split_once(' ')?;
            millis(quota.parse().ok()?, period.parse().ok()?)
        }),
        throttled_us: group.field("cpu.stat", "throttled_usec"),
        ..Usage::default()
    }
}

fn first(memory: &Group<'_>, cpu: &Group<'_>, accounting: &Group<'_>) -> Usage {
    Usage {
        memory_bytes: memory.number("memory.usage_in_bytes"),
        reclaimable_bytes: memory.field("memory.stat", "total_inactive_file"),
        memory_limit_bytes: memory.number("memory.limit_in_bytes").filter(|limit| *limit < UNLIMITED),
        oom_kills: memory.field("memory.oom_control", "oom_kill"),
        cpu_usage_us: accounting.number("cpuacct.usage").map(|nanoseconds| nanoseconds / 1000),
        cpu_limit_millis: cpu.number("cpu.cfs_quota_us").and_then(|quota| millis(quota, cpu.number("cpu.cfs_period_us")?)),
        throttled_us: cpu.field("cpu.stat", "throttled_time").map(|nanoseconds| nanoseconds / 1000),
        ..Usage::default()
    }
}

fn millis(quota: u64, period: u64) -> Option<u64> {
    quota.checked_mul(1000)?.checked_div(period)
}

/// The path of this cgroup. Lines are `ID:CONTROLLER,CONTROLLER:PATH`; in version 2, `controller` is empty.
fn path<'t>(own: &'t str, controller: &str) -> &'t str {
    let of_line = |line: &'t str| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        controllers.split(',').any(|name| name == controller).then_some(path)
    };
    own.lines().find_map(of_line).unwrap_or("/")
}

/// A cgroup directory.
struct Group<'a> {
    root: &'a str,
    /// Empty in version 2.
    controller: &'a str,
    path: &'a str,
}

impl Group<'_> {
    /// Reads a file in this cgroup's directory, or in the root if only this cgroup is mounted.
    fn read(&self, file: &str) -> Option<String> {
        let Self { root, controller, path } = self;
        // A path with `..` is outside of the mounted part.
        let ours = (!path.contains("..")).then(|| format!("{root}/{controller}{path}/{file}"));
        let start = |path: String| String::from_utf8(read_start(path, MAX_FILE).ok()?).ok();
        ours.and_then(start).or_else(|| start(format!("{root}/{controller}/{file}")))
    }

    /// `None` for a word such as `max`, and for a negative number.
    fn number(&self, file: &str) -> Option<u64> {
        self.read(file)?.trim().parse().ok()
    }

    fn field(&self, file: &str, name: &str) -> Option<u64> {
        field(&self.read(file)?, name)
    }
}

/// A number from lines of `NAME NUMBER`.
fn field(text: &str, name: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}
