//! Which state of the data keeps a command from stopping pods or deleting volumes.

use crate::ledger::State;

/// A command that would do harm beside a restore or a migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disruption {
    /// `unguard` and `disable --eject` restart the pods, and no restore is possible afterwards.
    Leave,
    /// `shutdown` stops all pods.
    Shutdown,
    /// `volume replace` deletes a copy of the data.
    ReplaceVolumes,
}

impl State {
    /// Fails if this command has to wait.
    ///
    /// # Errors
    /// With a clause that names the obstacle and its remedy.
    pub fn admit(&self, command: Disruption, namespace: &str, set: &str) -> Result<(), String> {
        if let Some(open) = self.open_exchange() {
            return Err(format!("{}: {}", open.progress(), open.advice(namespace)));
        }
        self.refuse_running_load()?;
        let half_loaded = self.failed_load().map(|load| load.advice(namespace, set));
        let obstacle = match command {
            Disruption::Leave => half_loaded,
            Disruption::Shutdown => None,
            Disruption::ReplaceVolumes => half_loaded.or_else(|| self.advice_for_lost_data(namespace, set)),
        };
        obstacle.map_or(Ok(()), Err)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::{DataLoss, Episode, Exchange, Load, names};

    #[test]
    fn each_command_waits_for_what_it_would_harm() {
        let [idle, mut exchanging, mut loading, mut half_loaded, mut lost] = [(); 5].map(|()| State::default());
        exchanging.exchanges.push(Exchange::default());
        loading.episodes.insert("run".to_owned(), Episode { hook: names::LOAD.to_owned(), ..Episode::default() });
        half_loaded.content.incomplete = Some(Load::default());
        lost.data.loss = Some(DataLoss::default());
        for (state, admitted) in [
            (idle, [true; 3]),
            (exchanging, [false; 3]),
            (loading, [false; 3]),
            (half_loaded, [false, true, false]),
            (lost, [true, true, false]),
        ] {
            let commands = [Disruption::Leave, Disruption::Shutdown, Disruption::ReplaceVolumes];
            assert_eq!(commands.map(|command| state.admit(command, "shop", "db").is_ok()), admitted, "{state:?}");
        }
    }
}
