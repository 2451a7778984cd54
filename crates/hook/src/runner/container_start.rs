//! Identifies the life of a container: the time from one start to the next.
//!
//! `/guardian` outlives the containers of its pod, so a restarted container finds the files of its previous life there. The start time of the
//! container's first process distinguishes the two. It is counted from the start of the kernel, so changes of the clock do not affect it.

use alloc::format;
use alloc::string::String;

use super::environment::{self, Environment};
use super::proc::{pids, stat, text};

/// A life of a container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ContainerStart {
    /// Unique in this pod, even across reboots of the node.
    pub(super) id: String,
    /// Start time in milliseconds of [`super::clock::boottime_ms`].
    pub(super) began_ms: u64,
}

/// Number of the field `starttime` in `/proc/PID/stat`.
const START_TIME: usize = 22;
/// Its unit in milliseconds. `USER_HZ` is 100 on every architecture that Kubernetes supports.
const TICK_MS: u64 = 10;

impl ContainerStart {
    /// The life to which this process belongs; `None` if `/proc` lacks the information. `GUARDIAN_PROC` replaces `/proc` in tests.
    pub(super) fn of(env: &Environment) -> Option<Self> {
        let proc = environment::path(env, b"GUARDIAN_PROC", "/proc");
        let boot = text(&format!("{proc}/sys/kernel/random/boot_id"))?;
        let (pid, ticks) = first_process(&proc)?;
        Some(Self { id: format!("{boot}/{pid}/{ticks}"), began_ms: ticks.checked_mul(TICK_MS)? })
    }
}

/// The first process of this container: its ID and start time.
///
/// Usually this is process 1. If the containers of a pod share a process namespace (`shareProcessNamespace`, `hostPID`), process 1 is not in this
/// container's cgroup; then it is the oldest process that is. The namespaces of processes would show this too, but reading them requires ptrace
/// access.
fn first_process(proc: &str) -> Option<(i32, u64)> {
    let own = text(&format!("{proc}/self/cgroup"))?;
    let ours = |pid: &i32| text(&format!("{proc}/{pid}/cgroup")).is_some_and(|theirs| is_within(&theirs, &own));
    let began = |pid: i32| Some((pid, stat(proc, pid, START_TIME)?));
    if ours(&1) {
        return began(1);
    }
    pids(proc).into_iter().filter(ours).filter_map(began).min_by_key(|(pid, ticks)| (*ticks, *pid))
}

/// Whether each cgroup in `theirs` is the one in `own` or below it: an init system creates cgroups for its services. The cgroups of other containers
/// are shown as `/../NAME` (cgroup_namespaces(7)).
fn is_within(theirs: &str, own: &str) -> bool {
    theirs.lines().count() == own.lines().count()
        && theirs.lines().zip(own.lines()).all(|(theirs, own)| {
            let below = theirs.strip_prefix(own.trim_end_matches('/'));
            below.is_some_and(|rest| rest.is_empty() || (rest.starts_with('/') && !rest.starts_with("/..")))
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cgroup_is_told_from_its_neighbours() {
        let table = [
            ("0::/", "0::/", true),
            ("0::/init.scope", "0::/", true),
            ("0::/../cri-containerd-0123.scope", "0::/", false),
            ("0::/kubepods/pod1/aa", "0::/kubepods/pod1/aa", true),
            ("0::/kubepods/pod1/aa/sub", "0::/kubepods/pod1/aa", true),
            ("0::/kubepods/pod1/aab", "0::/kubepods/pod1/aa", false),
            ("0::/kubepods/pod1/bb", "0::/kubepods/pod1/aa", false),
            ("0::/", "0::/kubepods/pod1/aa", false),
            ("2:cpu:/a\n1:memory:/a", "2:cpu:/a\n1:memory:/a", true),
            ("2:cpu:/a\n1:memory:/b", "2:cpu:/a\n1:memory:/a", false),
            ("2:cpu:/a", "2:cpu:/a\n1:memory:/a", false),
        ];
        for (theirs, own, expected) in table {
            assert_eq!(is_within(theirs, own), expected, "{theirs:?} in {own:?}");
        }
    }
}
