//! The command that helps if a server keeps crashing because its files are damaged.

use guardian_ledger::advice_to_set_aside;
use guardian_ledger::pending::replace_command;

use super::namespace::time;
use super::pod::PodSummary;
use super::set::SetSummary;

impl SetSummary {
    /// A replica gets new volumes, and a database without a working primary is restored.
    pub(super) fn note_about_damage(&self) -> Option<String> {
        let state = &self.ledger().filter(|ledger| ledger.state.open_exchange().is_none())?.state;
        let crashing = self.pods.iter().find(|pod| keeps_crashing(pod))?;
        let namespace = &self.namespace.name;
        if state.data.has_only_replicas || self.pods.iter().any(|pod| pod.ready && pod.is_primary()) {
            if let Some(remedy) = self.remedies.and_then(|remedies| remedies.lost_member.as_ref()) {
                return Some(format!("if the files of {} are lost or damaged, {remedy}", crashing.name));
            }
            let command = replace_command(namespace, self.name(), &crashing.name);
            return Some(format!("if the files of {} are damaged, `{command}` lets it copy the data again", crashing.name));
        }
        let backup = state.content.last_good.as_ref()?;
        Some(format!(
            "its newest backup is of {}. {}",
            time(backup.time),
            advice_to_set_aside(namespace, self.name(), &format!("{}{}", backup.id, state.secret_flag()))
        ))
    }
}

/// A lack of memory has its own advice.
fn keeps_crashing(pod: &PodSummary) -> bool {
    let has_crashed = pod.crash.as_ref().is_some_and(|crash| !crash.is_oom_kill);
    has_crashed && pod.restarts > 1 && !pod.ready && !pod.stopping
}

#[cfg(test)]
mod tests;
