//! The first policy for a StatefulSet, which `guardian new` prints: which built-in policy fits, and what a person still has to decide.
//!
//! | module | what |
//! |---|---|
//! | `choice` | which built-in policy fits, or why none does |
//! | `short`, `full` | the policy with `from`, and the one with all its scripts |
//! | `fit`, `server`, `words` | what the StatefulSet has in place of the ports, folders and names of the policy's example |
//! | `selection` | how the policy selects the StatefulSet |
//! | `services`, `failover` | the Services that the scripts call, and what a failover needs |

mod choice;
mod failover;
mod fit;
mod full;
mod selection;
mod server;
mod services;
mod short;
mod words;

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value;

use crate::kubernetes;
use crate::policy::Engine;
use crate::recognition::{self, Recognised, Unknown};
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
}

/// A policy for one StatefulSet.
#[derive(Debug)]
pub struct Draft {
    /// The built-in policy from which it is made.
    pub engine: &'static Engine,
    /// Its ConfigMap. Comments in front say what it does, and what a person has to decide.
    pub manifest: String,
    /// The `data` of the ConfigMap, if the policy has `from`.
    pub data: Option<BTreeMap<String, String>>,
    /// Says that the StatefulSet has to be changed first.
    pub warning: Option<String>,
}

/// Writes a policy for a StatefulSet.
///
/// # Errors
/// Why no built-in policy fits, or why the one that the user has named does not.
pub fn write(objects: &Objects<'_>, wishes: Wishes<'_>) -> Result<Draft, String> {
    let choice = match wishes.engine {
        Some(engine) => choice::named(engine, objects, wishes.is_full)?,
        None => choice::automatic(objects)?,
    };
    let engine = choice.engine;
    if wishes.is_full {
        let manifest =
            with_example(engine, |example| full::manifest(&choice, example, objects).map_err(|error| error.to_string()))?;
        return Ok(Draft { engine, manifest, data: None, warning: None });
    }
    let short = Short::of(engine, objects, wishes.shell)?;
    let warning = (!short.errors.is_empty()).then(|| {
        let set = kubernetes::name(objects.set);
        format!("{} does not work with StatefulSet {set} as it is; the comments in the policy say what to change", engine.name)
    });
    Ok(Draft { engine, manifest: short.manifest(&choice, objects)?, data: Some(short.data), warning })
}

/// Writes a policy for the StatefulSet in the example of a built-in policy.
///
/// # Errors
/// Like [`write`].
pub fn of_example(engine: &'static Engine, wishes: Wishes<'_>) -> Result<Draft, String> {
    if wishes.is_full {
        return Ok(Draft { engine, manifest: engine.example().to_owned(), data: None, warning: None });
    }
    with_example(engine, |example| write(example, Wishes { engine: Some(engine), ..wishes }))
}

fn with_example<T>(engine: &Engine, work: impl FnOnce(&Objects<'_>) -> Result<T, String>) -> Result<T, String> {
    let all: Vec<Value> = serde_saphyr::from_multiple(engine.set).map_err(|error| error.to_string())?;
    let set = all.iter().find(|object| kubernetes::text(object, "/kind") == "StatefulSet");
    work(&Objects { set: set.ok_or("the example has no StatefulSet")?, all: all.iter().collect() })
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
    /// The StatefulSet.
    pub set: &'v Value,
    /// The objects of its namespace, as far as they are known.
    pub all: Vec<&'v Value>,
}

impl<'v> Objects<'v> {
    fn services(&self) -> impl Iterator<Item = &'v Value> {
        self.all.iter().copied().filter(|object| kubernetes::text(object, "/kind") == "Service")
    }

    fn other_sets(&self) -> impl Iterator<Item = &'v Value> {
        let name = kubernetes::name(self.set);
        self.all
            .iter()
            .copied()
            .filter(move |object| kubernetes::text(object, "/kind") == "StatefulSet" && kubernetes::name(object) != name)
    }

    fn recognised(&self) -> Result<Recognised<'v>, Unknown> {
        recognition::recognise(self.set, &self.all)
    }

    fn lacks_shell(&self) -> bool {
        self.recognised().is_ok_and(|found| recognition::lacks_shell(found.container))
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
    fn of(set: &'v Value) -> Self {
        let namespace = set.pointer("/metadata/namespace").and_then(Value::as_str);
        Self { name: format!("{}-policy", kubernetes::name(set)), namespace, labels: BTreeMap::new() }
    }
}

/// The comments with what a person has to decide.
fn head(decisions: &[String]) -> String {
    let title = (!decisions.is_empty()).then(|| "#\n# Decide before you apply it:\n".to_owned());
    title.into_iter().chain(decisions.iter().map(|decision| format!("# - {decision}\n"))).collect()
}
