//! The agenda that each agent has got, and since when it follows that.

use guardian_hook::protocol::Agenda;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// The agendas of the agents, by pod name.
#[derive(Default)]
pub(crate) struct Agents {
    pub(crate) by_pod: BTreeMap<String, Agent>,
    pub(crate) deaf: bool,
}

pub(crate) struct Agent {
    pub(crate) agenda: Agenda,
    pub(crate) since: Instant,
    /// Since when it has run no more probes.
    pub(crate) stopped: Option<Instant>,
    /// How often it got an agenda.
    pub(crate) told: usize,
}

impl Agents {
    /// Stores the agenda of a pod.
    pub(crate) fn put(&mut self, pod: &str, content: &str) {
        let agenda: Agenda = serde_json::from_str(content).expect("an agenda");
        assert_eq!(agenda.fault(), None);
        let told = self.by_pod.get(pod).map_or(0, |agent| agent.told) + 1;
        let agenda = match self.by_pod.remove(pod) {
            Some(agent) if self.deaf => agent.agenda,
            _ => agenda,
        };
        self.by_pod.insert(pod.to_owned(), Agent { agenda, since: Instant::now(), stopped: None, told });
    }
}

impl Agent {
    /// The age of the latest answer.
    pub(crate) fn age(&self, every: Duration) -> Duration {
        let now = Instant::now();
        let asks = self.stopped.unwrap_or(now).duration_since(self.since).as_nanos() / every.as_nanos().max(1);
        let asked = self.since + every.saturating_mul(u32::try_from(asks).unwrap_or(u32::MAX));
        now.duration_since(asked)
    }
}
