//! Compares a StatefulSet with the example for which a built-in policy was written.

use std::collections::BTreeMap;

use guardian_objects::Container;
use guardian_policy::Engine;
use guardian_recognition::Database;

use super::Objects;
use super::server::Server;
use super::services::{self, CalledService};
use super::words::{has_word, replaced};

/// What a StatefulSet has in place of what a policy knows of its example.
pub(super) struct Fit<'s> {
    pub(super) theirs: Server<'s>,
    pub(super) ours: Server<'s>,
    ports: BTreeMap<u64, u64>,
    services: Vec<CalledService<'s>>,
    /// Whether the container of the database was recognised, and not guessed.
    is_recognised: bool,
    /// Whether the scripts find ports and folders by themselves.
    pub(super) is_basic: bool,
}

impl<'s> Fit<'s> {
    pub(super) fn of(engine: &Engine, example: &Objects<'s>, objects: &Objects<'s>) -> Self {
        let is_meant =
            |container: &&Container| Database::of_engine(engine.name).is_some_and(|database| database.may_run_in(container));
        let recognised = |objects: &Objects<'s>| objects.recognised().ok().map(|found| found.container).filter(is_meant);
        let theirs = Server::of(example.set, recognised(example), None);
        let container = recognised(objects);
        let ours = Server::of(objects.set, container, Some(&theirs));
        let ports = theirs.ports.iter().filter_map(|port| Some((port.number, ours.port(port, &theirs)?)));
        let ports: BTreeMap<u64, u64> = ports.collect();
        let mut services = services::of(example, objects, theirs.name, |port| ports.get(&port).copied().unwrap_or(port));
        services.retain(|service| has_word(engine.example(), service.theirs) && !engine.is_basic());
        Self { theirs, ours, ports, services, is_recognised: container.is_some(), is_basic: engine.is_basic() }
    }

    /// Whether the first volume of the StatefulSet is mounted at this path.
    pub(super) fn is_the_volume(&self, path: &str) -> bool {
        self.ours.volumes.first().is_some_and(|volume| volume.path.trim_end_matches('/') == path)
    }

    /// A text with the ports, the volume and the Services of this StatefulSet.
    pub(super) fn here(&self, text: &str) -> String {
        if self.is_basic {
            return text.to_owned();
        }
        let volume = self.theirs.volumes.first().zip(self.ours.volumes.first());
        let volume = volume.map(|(from, to)| (from.path.to_owned(), to.path.trim_end_matches('/').to_owned()));
        let called = self.services.iter().map(|service| (service.theirs.to_owned(), service.ours.clone()));
        let ports = self.ports.iter().map(|(from, to)| (from.to_string(), to.to_string()));
        replaced(text, &ports.chain(volume).chain(called).collect::<Vec<_>>())
    }

    /// The container of the database, if there are others.
    pub(super) fn container(&self) -> Option<&str> {
        (!self.ours.others.is_empty()).then_some(self.ours.name)
    }

    /// What a person has to decide, whatever the scripts are.
    pub(super) fn about_the_set(&self) -> Vec<String> {
        let (ours, mut all) = (&self.ours, Vec::new());
        let others = ours.others.join(", ");
        let guessed = self.container().filter(|_| !self.is_recognised);
        all.extend(guessed.map(|name| format!("the database is taken to run in the container {name}, not in {others}")));
        match ours.volumes.as_slice() {
            [] => all.push("the database has no persistent volume, so each new pod starts without data".to_owned()),
            [_] => {}
            _ if self.is_basic => {}
            [data, others @ ..] => {
                let others = others.iter().map(|volume| volume.name).collect::<Vec<_>>().join(", ");
                all.push(format!(
                    "the data is taken to be on {}, the first of the volumeClaimTemplates, not on {others}",
                    data.name
                ));
            }
        }
        for CalledService { ours, missing, .. } in &self.services {
            all.extend(missing.iter().map(|like| format!("the scripts use the Service {ours}: create it with {like}")));
        }
        all
    }
}
