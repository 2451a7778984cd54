//! Whether a container gets a copy of the guardian's program, by which its data bypasses the API server.
//!
//! The program must never be why a database is evicted, or is killed for a lack of memory.

use std::path::Path;

use guardian_objects::{Container, Mount, PodSpec, Resources, quantity};
use serde_json::Value;

/// Less data is not worth the program, which has to pass through the API server itself.
pub const LEAST_BYTES: u64 = 256 << 20;
/// The memory that a container with a limit has to have free. The program and its socket take a fraction of this.
const FREE_MEMORY: u64 = 64 << 20;
/// The kubelet evicts a pod that exceeds a limit of its storage, so that has to be this many times as large as the program.
const STORAGE_FACTOR: u64 = 16;
/// The lines of `memory.stat` with memory that the kernel cannot reclaim, for both versions of cgroups.
const FIXED_MEMORY: [[&str; 2]; 2] = [["anon", "shmem"], ["total_rss", "total_shmem"]];

/// Prints the memory of its container, and the size of each folder after its first argument, which is a further folder with programs.
pub const MEASURE: &str = r#"PATH=$PATH:$1; shift
cat /sys/fs/cgroup/memory.stat /sys/fs/cgroup/memory/memory.stat 2> /dev/null
[ $# = 0 ] || du -skx "$@" 2> /dev/null | while read -r size _; do echo "folder $size"; done"#;

/// What [`MEASURE`] has printed.
pub struct Measured(pub String);

impl Measured {
    fn numbers<'m>(&'m self, key: &'m str) -> impl Iterator<Item = u64> {
        self.0.lines().filter_map(move |line| line.strip_prefix(key)?.strip_prefix(' ')?.parse().ok())
    }

    /// The bytes in the folders.
    #[must_use]
    pub fn data(&self) -> u64 {
        self.numbers("folder").fold(0, u64::saturating_add).saturating_mul(1024)
    }

    fn fixed_memory(&self) -> Option<u64> {
        let of_version = |[own, shared]: [&str; 2]| Some(self.numbers(own).next()?.saturating_add(self.numbers(shared).next()?));
        FIXED_MEMORY.into_iter().find_map(of_version)
    }
}

/// The paths at which a container has persistent volumes.
#[must_use]
pub fn data_folders<'p>(pod: &'p PodSpec, container: &str) -> Vec<&'p str> {
    let is_persistent = |name: &str| {
        pod.volume(name).is_some_and(|volume| volume.persistent_volume_claim().is_some() || volume.ephemeral().is_some())
    };
    pod.container(container).mounts().iter().filter(|mount| is_persistent(mount.volume())).map(Mount::path).collect()
}

/// Checks that a program of so many bytes can be stored in a folder of a container, and can run there.
///
/// # Errors
/// With the reason, as the end of a sentence.
pub fn check_room(pod: &PodSpec, container: &str, folder: &str, program: u64, measured: &Measured) -> Result<(), String> {
    let own = pod.container(container);
    let mounts = own.mounts().iter().filter(|mount| Path::new(folder).starts_with(mount.path()));
    let volume = mounts.max_by_key(|mount| mount.path().len()).and_then(|mount| pod.volume(mount.volume()));
    if volume.is_some_and(|volume| !volume.empty_dir_medium().is_empty()) {
        return Err(format!("its folder {folder} is in memory"));
    }
    let of_volume = volume.and_then(|volume| bytes(volume.empty_dir_size_limit()));
    let of_containers = pod.containers().iter().map(Container::resources).filter_map(|all| limit(all, "ephemeral-storage"));
    // The limit of a pod is the sum of those that its containers have, even if the database's own has none.
    let of_pod = of_containers.reduce(u64::saturating_add);
    let storage = [of_volume, limit(own.resources(), "ephemeral-storage"), of_pod].into_iter().flatten().min();
    let needed = program.saturating_mul(STORAGE_FACTOR);
    if storage.is_some_and(|storage| storage < needed) {
        return Err(format!("its ephemeral storage is limited to less than {}", quantity::in_units(needed)));
    }
    let Some(memory) = limit(own.resources(), "memory").or_else(|| limit(pod.resources(), "memory")) else { return Ok(()) };
    let used = measured.fixed_memory().ok_or("its container has a memory limit, and its use of memory cannot be read")?;
    if memory.saturating_sub(used) < FREE_MEMORY {
        return Err(format!("its container has less than {} of free memory", quantity::in_units(FREE_MEMORY)));
    }
    Ok(())
}

fn limit(resources: &Resources, name: &str) -> Option<u64> {
    bytes(resources.limit(name).and_then(Value::as_str)?)
}

/// Kubernetes takes a limit of 0 for none.
fn bytes(limit: &str) -> Option<u64> {
    quantity::parse_bytes(limit).filter(|bytes| *bytes > 0)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn refusal(empty_dir: &Value, limits: &Value, of_sidecar: &Value, printed: &str) -> String {
        let mounts = json!([{"name": "root", "mountPath": "/"}, {"name": "guardian", "mountPath": "/guardian"}]);
        let pod = PodSpec::from_json(json!({
            "containers": [
                {"name": "sidecar", "resources": {"limits": of_sidecar}},
                {"name": "db", "resources": {"limits": limits}, "volumeMounts": mounts},
            ],
            "volumes": [{"name": "root", "emptyDir": {}}, {"name": "guardian", "emptyDir": empty_dir}],
        }));
        check_room(&pod, "db", "/guardian/runner", 32 << 20, &Measured(printed.to_owned())).err().unwrap_or_default()
    }

    #[test]
    fn a_pod_gets_the_program_only_if_no_limit_is_near() {
        let none = json!({});
        let memory = json!({"memory": "256Mi"});
        for (empty_dir, limits, of_sidecar, printed, words) in [
            (&none, &none, &memory, "", None),
            (&json!({"medium": "Memory"}), &none, &none, "", Some("in memory")),
            (&json!({"sizeLimit": "100Mi"}), &none, &none, "", Some("ephemeral storage")),
            (&json!({"sizeLimit": "0"}), &json!({"ephemeral-storage": "1Gi"}), &none, "", None),
            (&none, &json!({"ephemeral-storage": "500Mi"}), &json!({"ephemeral-storage": "1Gi"}), "", Some("ephemeral storage")),
            (&none, &none, &json!({"ephemeral-storage": "50Mi"}), "", Some("ephemeral storage")),
            (&none, &memory, &none, "anon 60000000\nanon_thp 999999999\nfile 200000000\nshmem 60000000", None),
            (&none, &memory, &none, "anon 60000000\nshmem 150000000", Some("free memory")),
            (&none, &memory, &none, "rss 1\nshmem 1\ntotal_rss 210000000\ntotal_shmem 0", Some("free memory")),
            (&none, &memory, &none, "folder 5", Some("cannot be read")),
        ] {
            let why = refusal(empty_dir, limits, of_sidecar, printed);
            assert!(words.map_or(why.is_empty(), |words| why.contains(words)), "{empty_dir} {limits} {printed}: {why}");
        }
    }

    #[test]
    fn the_data_is_the_sum_of_the_folders() {
        assert_eq!(Measured("anon 7\nfolder 3\nfolder 4\n".to_owned()).data(), 7 * 1024);
    }
}
