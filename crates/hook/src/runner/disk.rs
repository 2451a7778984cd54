//! How full the file systems with a container's data are. Like `df`, this does not count blocks that are reserved for root as available.

use rustix::fs::statvfs;

use crate::protocol::{FileSystem, Usage};

/// The file system at a path, if it can be read.
pub(super) fn measure(path: &str) -> Option<FileSystem> {
    let found = statvfs(path).ok()?;
    let bytes = found.f_blocks.saturating_sub(found.f_bfree).saturating_mul(found.f_frsize);
    Some(FileSystem {
        path: path.into(),
        bytes,
        limit_bytes: bytes.saturating_add(found.f_bavail.saturating_mul(found.f_frsize)),
        // Some file systems without a limit, such as CephFS, report more free inodes than they have.
        inodes: found.f_files.saturating_sub(found.f_ffree),
        limit_inodes: found.f_files,
    })
}

/// Adds the disk usage, if there is a data volume and it can be read.
pub(super) fn usage(mounted_at: Option<&str>, of_cgroup: Usage) -> Usage {
    let Some(disk) = mounted_at.and_then(measure) else { return of_cgroup };
    Usage { disk_bytes: Some(disk.bytes), disk_limit_bytes: Some(disk.limit_bytes), ..of_cgroup }
}
