//! The first policy for a StatefulSet, which `guardian new` prints: which built-in policy fits, and what a person still has to decide.
//!
//! | module | what |
//! |---|---|
//! | `choice` | which built-in policy fits, or why none does |
//! | `short`, `full` | the policy with `from`, and the one with all its scripts |
//! | `generic` | the policy without scripts, where no built-in one fits |
//! | `fit`, `server`, `words` | what the StatefulSet has in place of the ports, folders and names of the policy's example |
//! | `growth` | the rules that let its volumes grow |
//! | `selection` | how the policy selects the StatefulSet |
//! | `services`, `failover` | the Services that the scripts call, and what a failover needs |

mod choice;
mod failover;
mod fit;
mod full;
mod generic;
mod growth;
mod selection;
mod server;
mod services;
mod short;
mod words;

use std::collections::BTreeMap;

pub use growth::growth_rules;
use guardian_objects::{Object, Service, StatefulSet, names, of_kind, yaml};
use guardian_policy::Engine;
use guardian_recognition::{Recognised, Unknown};
use serde::Serialize;
use serde_saphyr::LitString;
use short::Short;

/// What the user has asked for.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wishes<'a> {
    /// The built-in policy, or `None` for the one that fits.
    pub engine: Option<&'static Engine>,
    /// Whether the policy has all hooks and scripts in place of `from`.
    pub is_full: bool,
    /// The image from which a shell is copied into the pods.
    pub shell: Option<&'a str>,
    /// Whether the StatefulSet is one of several, of which the user has named none. Then it needs no policy unless it is part of a database.
    pub is_one_of_several: bool,
    /// The key `rules`, from [`growth_rules`]. A policy with all its scripts does not get it.
    pub rules: Option<&'a str>,
    /// The key `backup`, from [`backup_key`]. Only a policy with `from` gets it.
    pub backup: Option<&'a str>,
}

/// The key `backup` for daily backups in the repository `NAMESPACE/NAME`.
#[must_use]
pub fn backup_key(repository: &str) -> String {
    format!("backup:\n  repository: {repository}\n")
}

/// A policy for one StatefulSet.
#[derive(Debug)]
pub struct Draft {
    /// The built-in policy from which it is made, if one fits.
    pub engine: Option<&'static Engine>,
    /// Its ConfigMap. Comments in front say what it does, and what a person has to decide.
    pub manifest: String,
    /// The key `policy.yaml`, if the ConfigMap has no other.
    pub text: Option<String>,
    /// Says that the StatefulSet has to be changed first.
    pub warning: Option<String>,
}

/// Writes a policy for a StatefulSet.
///
/// # Errors
/// Why it gets none, or why the built-in policy that the user has named does not.
pub fn write(objects: &Objects<'_>, wishes: Wishes<'_>) -> Result<Draft, String> {
    let choice = match wishes.engine {
        Some(engine) => choice::named(engine, objects, wishes.is_full)?,
        None => {
            let set = objects.set.name();
            if let Some(owner) = operator(objects.set) {
                return Err(format!("StatefulSet {set} is left alone, because the operator of {owner} manages it"));
            }
            match choice::automatic(objects) {
                Ok(choice) => choice,
                Err(why) if !wishes.is_one_of_several || !objects.group().is_empty() => {
                    return generic::draft(objects, &why, wishes.rules);
                }
                Err(why) => {
                    return Err(format!(
                        "no built-in policy fits StatefulSet {set}: {why}. Name it to get a policy without scripts"
                    ));
                }
            }
        }
    };
    let engine = choice.engine;
    if wishes.is_full {
        let manifest =
            with_example(engine, |example| full::manifest(&choice, example, objects).map_err(|error| error.to_string()))?;
        return Ok(Draft { engine: Some(engine), manifest, text: None, warning: None });
    }
    let mut short = Short::of(engine, objects, wishes.shell)?;
    short.text.extend(wishes.rules.into_iter().chain(wishes.backup));
    let warning = (!short.errors.is_empty()).then(|| {
        let set = objects.set.name();
        format!("{} does not work with StatefulSet {set} as it is; the comments in the policy say what to change", engine.name)
    });
    Ok(Draft { engine: Some(engine), manifest: short.manifest(&choice, objects)?, text: Some(short.text), warning })
}

/// The kind and the name of the object that controls a workload.
pub(crate) fn operator(workload: &Object) -> Option<String> {
    let owner = workload.owners().iter().find(|owner| owner.is_controller())?;
    Some(format!("{} {}", owner.kind(), owner.name()))
}

/// Writes a policy for the StatefulSet in the example of a built-in policy.
///
/// # Errors
/// Like [`write`].
pub fn of_example(engine: &'static Engine, wishes: Wishes<'_>) -> Result<Draft, String> {
    if wishes.is_full {
        return Ok(Draft { engine: Some(engine), manifest: engine.example().to_owned(), text: None, warning: None });
    }
    with_example(engine, |example| write(example, Wishes { engine: Some(engine), ..wishes }))
}

fn with_example<T>(engine: &Engine, work: impl FnOnce(&Objects<'_>) -> Result<T, String>) -> Result<T, String> {
    let all: Vec<Object> = serde_saphyr::from_multiple(engine.set).map_err(|error| error.to_string())?;
    let set = of_kind(&all).next().ok_or("the example has no StatefulSet")?;
    work(&Objects { set, all: all.iter().collect(), is_example: true })
}

/// A built-in policy for a StatefulSet.
struct Choice {
    engine: &'static Engine,
    /// Sentences that say why it is this one, and what another one would add.
    remarks: Vec<String>,
}

/// A StatefulSet and its surroundings.
#[derive(Debug)]
pub struct Objects<'v> {
    set: &'v StatefulSet,
    all: Vec<&'v Object>,
    /// Whether it is the example of a built-in policy.
    is_example: bool,
}

impl<'v> Objects<'v> {
    /// `all` are the objects of its namespace, as far as they are known.
    #[must_use]
    pub const fn new(set: &'v StatefulSet, all: Vec<&'v Object>) -> Self {
        Self { set, all, is_example: false }
    }

    fn has_pods(&self) -> bool {
        self.set.existing_replicas() > 0
    }

    /// A basic policy, and one without commands, guard the pods in place.
    fn when_to_apply(&self, guards_in_place: bool) -> &'static str {
        match (self.has_pods(), guards_in_place) {
            (true, true) => "Applying it restarts no pod.",
            (true, false) => "It guards the pods from their next restart on.",
            (false, _) => "Apply it before the StatefulSet.",
        }
    }

    fn services(&self) -> impl Iterator<Item = &'v Service> {
        self.all.iter().copied().filter_map(Object::as_kind)
    }

    fn other_sets(&self) -> impl Iterator<Item = &'v StatefulSet> {
        let sets = self.all.iter().copied().filter_map(Object::as_kind::<StatefulSet>);
        sets.filter(|set| set.name() != self.set.name())
    }

    fn recognised(&self) -> Result<Recognised<'v>, Unknown> {
        guardian_recognition::recognise(self.set, &self.all)
    }

    fn lacks_shell(&self) -> bool {
        self.recognised().is_ok_and(|found| guardian_recognition::lacks_shell(found.container))
    }
}

/// The name and the namespace of the policy for a StatefulSet.
#[derive(Serialize)]
struct Metadata<'v> {
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    namespace: Option<&'v str>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    labels: BTreeMap<&'static str, &'static str>,
}

impl<'v> Metadata<'v> {
    fn of(set: &'v StatefulSet) -> Self {
        let namespace = set.namespace_as_written();
        Self { name: format!("{}-policy", set.name()), namespace, labels: BTreeMap::new() }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ConfigMap<'a> {
    api_version: &'a str,
    kind: &'a str,
    metadata: Metadata<'a>,
    data: BTreeMap<&'a str, LitString>,
}

/// The manifest of a policy that has only this text.
fn config_map(set: &StatefulSet, text: &str) -> Result<String, String> {
    let metadata = Metadata { labels: BTreeMap::from([(names::POLICY, "true")]), ..Metadata::of(set) };
    let data = BTreeMap::from([(names::POLICY_KEY, LitString(text.to_owned()))]);
    yaml::of(&ConfigMap { api_version: "v1", kind: "ConfigMap", metadata, data }).map_err(|error| error.to_string())
}

/// The comments with what a person has to decide.
fn head(decisions: &[String]) -> String {
    let title = (!decisions.is_empty()).then(|| "#\n# Decide before you apply it:\n".to_owned());
    title.into_iter().chain(decisions.iter().map(|decision| format!("# - {decision}\n"))).collect()
}
