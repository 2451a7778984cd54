//! What the `preStop` handlers of a StatefulSet mean for a server that the stop signal does not reach.

use guardian_objects::{Container, Handler, StatefulSet, names};

use crate::StoredData;

/// What the `preStop` handlers of a pod template do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum PreStop {
    /// There is none.
    #[default]
    None,
    /// Only the guardian has one. Pods that are guarded in place lack it.
    Guardian,
    /// The user's handler only waits, for example until the clients have left.
    Sleeps,
    /// The user's handler runs a program, which may stop the server.
    Own,
}

impl PreStop {
    /// Reads the template of a StatefulSet as it is. The guardian's handler hides one that it has taken over.
    #[must_use]
    pub fn of(set: &StatefulSet) -> Self {
        // The handler of a sidecar neither stops the server nor delays its signal.
        let server = StoredData::of(set.template()).map(|stored| stored.container.name());
        let may_be_server = |container: &&Container| server.is_none_or(|name| name == container.name());
        let handlers = set.pod_spec().containers().iter().filter(may_be_server).filter_map(Container::pre_stop);
        handlers.map(Self::of_handler).max().unwrap_or_default()
    }

    fn of_handler(handler: &Handler) -> Self {
        if is_guardians(handler) {
            return Self::Guardian;
        }
        let command = handler.command().join(" ");
        let words = Vec::from_iter(command.split_whitespace());
        let only_sleeps = matches!(words.as_slice(), [sleep, _] | [_, "-c", sleep, _] if sleep.ends_with("sleep"));
        if only_sleeps || handler.sleep_seconds().is_some() { Self::Sleeps } else { Self::Own }
    }
}

fn is_guardians(handler: &Handler) -> bool {
    handler.program() == Some(names::RUNNER)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_a_handler_that_does_more_than_wait_may_stop_the_server() {
        let exec = |words: &[&str]| json!({"exec": {"command": words}});
        let cases = [
            (Value::Null, PreStop::None),
            (json!({"sleep": {"seconds": 5}}), PreStop::Sleeps),
            (exec(&["/bin/sleep", "5"]), PreStop::Sleeps),
            (exec(&["sh", "-c", "sleep 5"]), PreStop::Sleeps),
            (exec(&["sh", "-c", "sleep 5; pg_ctl stop"]), PreStop::Own),
            (json!({"httpGet": {"path": "/stop", "port": 80}}), PreStop::Own),
        ];
        for (handler, expected) in cases {
            let lifecycle = if handler.is_null() { json!({}) } else { json!({"preStop": handler}) };
            let containers = json!([{"name": "db", "lifecycle": lifecycle}]);
            let set = StatefulSet::from_json(json!({"spec": {"template": {"spec": {"containers": containers}}}}));
            assert_eq!(PreStop::of(&set), expected, "{handler}");

            let beside_server = json!([{"name": "db", "image": "redis:7"}, {"name": "proxy", "lifecycle": lifecycle}]);
            let set = StatefulSet::from_json(json!({"spec": {"template": {"spec": {"containers": beside_server}}}}));
            assert_eq!(PreStop::of(&set), PreStop::None, "{handler}");
        }
    }
}
