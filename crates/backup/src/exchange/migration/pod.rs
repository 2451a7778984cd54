//! Whether a pod of the copy has started, and where it has its volumes.

use std::time::Duration;

use guardian_objects::{Container, Pod};

use crate::exchange::volumes::{DataMount, path_within};

/// A replica may fail a few times while its primary is created.
const MOST_RESTARTS: u64 = 3;
/// The reasons for which a container waits until somebody corrects the manifests.
const LASTING: [&str; 4] = ["ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "CreateContainerConfigError"];
/// How `/proc/net/tcp` writes the state of a listening socket.
const LISTEN: &str = "0A";
/// How `/proc/net/tcp6` writes `::1`.
const LOOPBACK_6: &str = "00000000000000000000000001000000";

/// Why a pod will not start, as a clause that names it.
#[derive(Debug, PartialEq, Eq)]
pub enum StartFailure {
    /// A container cannot be created. The cause may be one of the copy alone, such as a missing pull secret.
    NotCreated(String),
    /// A container keeps crashing. The second text is its name.
    Crashes(String, String),
}

/// How to tell that a chart's first start has ended. Its script has replaced itself by the server then, and its temporary server has stopped.
#[derive(Clone, Copy, Debug)]
pub enum FirstStart<'a> {
    /// The server starts on existing files.
    None,
    /// A rehearsal has shown the name of the container's first process afterwards.
    EndsWith(&'a str),
    /// It has ended when that process is no shell. A script may also keep running beside its server.
    Unknown,
}

impl FirstStart<'_> {
    /// How long a server that answers may still be the temporary one.
    #[must_use]
    pub const fn patience(self) -> Duration {
        match self {
            Self::None => Duration::ZERO,
            Self::EndsWith(_) => Duration::from_mins(3),
            Self::Unknown => Duration::from_mins(1),
        }
    }

    /// Whether it has ended if the container's first process has this name.
    #[must_use]
    pub fn has_ended_with(self, process: &str) -> bool {
        match self {
            Self::None => true,
            Self::EndsWith(expected) => process == expected,
            Self::Unknown => {
                !["sh", "ash", "bash", "dash"].contains(&process) && !process.contains("entry") && !process.contains(".sh")
            }
        }
    }
}

/// Finds a failure that further waiting would not end.
#[must_use]
pub fn start_failure(pod: &Pod) -> Option<StartFailure> {
    pod.init_statuses().iter().chain(pod.statuses()).find_map(|status| {
        let subject = format!("container {} of {}", status.name(), pod.name());
        let reason = status.waiting_reason();
        if LASTING.contains(&reason) {
            return Some(StartFailure::NotCreated(format!("{subject} cannot start ({reason}): {}", status.waiting_message())));
        }
        let keeps_crashing = !status.is_running() && !status.is_ready() && status.restarts() >= MOST_RESTARTS;
        let why = format!("{subject} has been restarted {} times ({})", status.restarts(), status.end_reason());
        keeps_crashing.then(|| StartFailure::Crashes(why, status.name().to_owned()))
    })
}

/// Whether the server accepts connections from other pods, according to the text of `/proc/net/tcp` and `tcp6`.
///
/// Images initialise a database with a temporary server that listens only inside the pod. It can pass a readiness probe, and is
/// stopped soon after.
#[must_use]
pub fn is_listening(pod: &Pod, container: &str, sockets: &str) -> bool {
    let declared = |is_own: bool| -> Vec<u64> {
        let containers = pod.spec().containers().iter().filter(|other| (other.name() == container) == is_own);
        containers.flat_map(Container::port_numbers).collect()
    };
    let own = declared(true);
    let of_sidecars = declared(false);
    let open_port = |line: &str| {
        let [_, local, _, LISTEN, ..] = line.split_whitespace().collect::<Vec<_>>()[..] else { return None };
        // The first byte of an address comes last, so these are the addresses 127.x.x.x.
        let (_, port) = local.split_once(':').filter(|(address, _)| !address.ends_with("7F") && *address != LOOPBACK_6)?;
        u64::from_str_radix(port, 16).ok()
    };
    sockets
        .lines()
        .filter_map(open_port)
        .any(|port| if own.is_empty() { !of_sidecars.contains(&port) } else { own.contains(&port) })
}

/// The mounts of PVCs in which a container has these folders, or all of them if no folder is known.
#[must_use]
pub fn mounts_with(pod: &Pod, container: &str, folders: &[String]) -> Vec<DataMount> {
    let spec = pod.spec();
    let on_claims =
        spec.container(container).mounts().iter().filter(|mount| spec.claims().any(|(volume, _)| volume == mount.volume()));
    let with_data =
        on_claims.filter(|mount| folders.is_empty() || folders.iter().any(|folder| path_within(folder, mount.path()).is_some()));
    with_data
        .map(|mount| DataMount { mount_path: mount.path().to_owned(), folders: [String::new()].into(), ..DataMount::default() })
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn neither_a_temporary_server_nor_a_sidecar_counts_as_the_server() {
        let exporter = json!({"name": "exporter", "ports": [{"containerPort": 9187}]});
        for server in [json!({"name": "db", "ports": [{"containerPort": 5432}]}), json!({"name": "db"})] {
            let pod = Pod::from_json(json!({"spec": {"containers": [exporter, server]}}));
            for (local, state, expected) in [
                ("00000000:1538", "0A", true),
                ("00000000000000000000000000000000:1538", "0A", true),
                ("0100007F:1538", "0A", false),
                ("00000000000000000000000001000000:1538", "0A", false),
                ("0000000000000000FFFF00000100007F:1538", "0A", false),
                ("0501F40A:1538", "01", false),
                ("00000000:23E3", "0A", false),
            ] {
                let sockets = format!(
                    "  sl  local_address rem_address   st tx_queue\n   0: {local} 00000000:0000 {state} 00000000:00000000\n"
                );
                assert_eq!(is_listening(&pod, "db", &sockets), expected, "{local} {state}");
            }
        }
    }

    #[test]
    fn only_a_failure_that_lasts_ends_the_wait() {
        let waiting = |reason: &str| json!({"waiting": {"reason": reason}});
        for (state, restarts, expected) in [
            (waiting("ContainerCreating"), 0, None),
            (waiting("CrashLoopBackOff"), 2, None),
            (json!({"running": {}}), 3, None),
            (waiting("CrashLoopBackOff"), 3, Some(true)),
            (waiting("ImagePullBackOff"), 0, Some(false)),
        ] {
            let pod = Pod::from_json(
                json!({"status": {"containerStatuses": [{"name": "db", "state": state, "restartCount": restarts}]}}),
            );
            assert_eq!(start_failure(&pod).map(|failure| matches!(failure, StartFailure::Crashes(..))), expected, "{pod:?}");
        }
    }
}
