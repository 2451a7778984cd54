//! One database of a scan.

use std::ops::Deref;

use guardian_objects::{Container, Object, StatefulSet};
use guardian_recognition::{Arrangement, Launch, Recognised};

use super::inventory::{Inventory, Kind};
use super::workload::{Workload, replicas_of};

/// A StatefulSet or a Deployment that runs a known database.
pub(super) struct Subject<'a> {
    workload: Workload<'a>,
    pub(super) found: Recognised<'a>,
    /// The StatefulSets with the data of the same database, including this one.
    pub(super) members: Vec<&'a StatefulSet>,
}

impl<'a> Deref for Subject<'a> {
    type Target = Workload<'a>;

    fn deref(&self) -> &Workload<'a> {
        &self.workload
    }
}

impl<'a> Subject<'a> {
    pub(super) fn new(
        inventory: &'a Inventory,
        namespace: &'a str,
        set: &'a StatefulSet,
        found: Recognised<'a>,
        around: Vec<&'a Object>,
    ) -> Self {
        let others = guardian_recognition::group(set, &around)
            .into_iter()
            .filter(|other| *other != set.name() && Kind::STATEFUL_SET.is(set));
        let others = others.filter_map(|other| inventory.get::<StatefulSet>(namespace, other));
        let members =
            [set].into_iter().chain(others.filter(|other| guardian_recognition::recognise(other, &around).is_ok())).collect();
        let workload = Workload { inventory, namespace, set, container: found.container, database: Some(found.database), around };
        Self { workload, found, members }
    }

    /// The other `members`.
    pub(super) fn other_members(&self) -> Vec<Self> {
        let member = |set: &'a StatefulSet| {
            let found = guardian_recognition::recognise(set, &self.around).ok()?;
            let workload = Workload {
                set,
                container: found.container,
                database: Some(found.database),
                around: self.around.clone(),
                ..self.workload
            };
            Some(Self { workload, found, members: vec![set] })
        };
        self.members.iter().skip(1).copied().filter_map(member).collect()
    }

    /// The exact settings of its server, unless a script starts that.
    pub(super) fn launch(&self) -> Option<Launch<'a>> {
        Launch::of(self.found.database, self.set.pod_spec(), self.found.container, &self.around)
    }

    /// Whether its pods are meant to store data.
    pub(super) fn stores_data(&self) -> bool {
        let phrases = &self.found.database.description.stores_with;
        !matches!(self.found.arrangement, Arrangement::WithoutData(_))
            && (phrases.is_empty() || phrases.iter().any(|phrase| self.found.settings.says(phrase)))
    }

    /// Whether its pods are members of one cluster with others.
    pub(super) fn is_replicated(&self) -> bool {
        let pods: u64 = self.members.iter().map(|set| u64::from(replicas_of(set))).sum();
        pods > 1 && !self.is_deployment() && self.found.arrangement != Arrangement::Nobody
    }

    /// Whether the manifests have all that configures the server. A configuration file can also be in a Secret or in the image.
    pub(super) fn sees_configuration(&self) -> bool {
        self.found.sees_configuration(self.set)
    }
}

/// The words in the command and the arguments of a container.
pub(super) fn command_words(container: &Container) -> Vec<&str> {
    let arguments = container.command_and_args().into_iter();
    let words = arguments.flat_map(|text| text.split(|letter: char| letter.is_whitespace() || "=;\"'".contains(letter)));
    words.filter(|word| !word.is_empty()).collect()
}

/// Whether a container leaves the start of the server to its image, and at most gives it options.
pub(super) fn starts_as_its_image_does(container: &Container) -> bool {
    command_words(container).first().is_none_or(|first| first.starts_with('-') || first.ends_with("docker-entrypoint.sh"))
}

/// Whether a name fits a pattern in which one `*` stands for any text.
pub(super) fn fits_pattern(pattern: &str, name: &str) -> bool {
    pattern
        .split_once('*')
        .map_or(pattern == name, |(start, end)| name.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)))
}
