//! Describes the servers that `crates/testing/scripts/stubs/redis-cli.sh` simulates. Both Redis policies use it.

use guardian_script_tests::Script;

/// Returns the folder of a server.
pub(crate) fn server(ordinal: u32) -> String {
    format!("/tmp/servers/redis-sts-{ordinal}")
}

/// Returns the file with one fact about a server, such as `keys`, `master`, `primary` or `epoch`.
pub(crate) fn fact(ordinal: u32, name: &str) -> String {
    format!("{}/{name}", server(ordinal))
}

/// Returns the short DNS name of a pod.
pub(crate) fn host(ordinal: u32) -> String {
    format!("redis-sts-{ordinal}.redis-service")
}

/// A script in redis-sts-1, while no server runs.
pub(crate) fn script(policy: &str, name: &str, hook: &str) -> Script {
    let redis_cli = include_str!("../../../crates/testing/scripts/stubs/redis-cli.sh");
    Script::of(policy, name, hook)
        .set("redis-sts", "redis-service")
        .folder("/data")
        .folder("/guardian")
        .stub("redis-cli", redis_cli)
}

/// Adds running servers to a script. The data set of each one is `of ORDINAL`.
pub(crate) trait Servers {
    /// Adds a server on a new volume.
    fn empty(self, ordinal: u32) -> Self;
    /// Adds a master whose data names a primary, as every server is after a restart.
    fn master(self, ordinal: u32, named: u32, epoch: u32) -> Self;
    /// Adds a replica that has copied the data of its primary.
    fn replica(self, ordinal: u32, of: u32, epoch: u32) -> Self;
    /// Adds a former replica in which somebody has run `REPLICAOF NO ONE`.
    fn promoted(self, ordinal: u32, named: u32, epoch: u32) -> Self;
}

impl Servers for Script {
    fn empty(self, ordinal: u32) -> Self {
        self.folder(&server(ordinal))
    }

    fn master(self, ordinal: u32, named: u32, epoch: u32) -> Self {
        self.file(&fact(ordinal, "keys"), &format!("of {ordinal}"))
            .file(&fact(ordinal, "primary"), &format!("redis-sts-{named}"))
            .file(&fact(ordinal, "epoch"), &epoch.to_string())
    }

    fn replica(self, ordinal: u32, of: u32, epoch: u32) -> Self {
        self.promoted(ordinal, of, epoch).file(&fact(ordinal, "master"), &host(of))
    }

    fn promoted(self, ordinal: u32, named: u32, epoch: u32) -> Self {
        self.master(ordinal, named, epoch).file(&fact(ordinal, "received"), "100")
    }
}
