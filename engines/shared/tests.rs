//! Describes the server process of a pod, for the tests of the scripts that find their settings there.

use guardian_script_tests::Script;

/// The mounts of a container with a PersistentVolume at `/data` and an emptyDir at `/var/scratch`.
const MOUNTS: &str = "1 0 0:1 / / ro - overlay overlay rw
2 1 8:1 disks/pvc-1 /data rw - ext4 disk rw
3 1 8:1 pods/1/volumes/kubernetes.io~empty-dir/scratch /var/scratch rw - ext4 disk rw
4 2 8:1 cri/containers/0a1b/volumes/2c3d /data/declared rw - ext4 disk rw";

/// Adds a server with these arguments as process 7, behind a start script as process 1.
pub(crate) fn with_server(script: Script, program: &str, arguments: &[&str]) -> Script {
    script
        .file("/proc/1/comm", "sh")
        .file("/proc/1/cmdline", "sh")
        .file("/proc/7/comm", program)
        .file("/proc/7/cmdline", &[&[program], arguments].concat().join("\n"))
        .file("/proc/self/mountinfo", MOUNTS)
        .folder("/data")
        .folder("/guardian")
}
