//! Tells users that they run a released text, in a policy or in a pod template, and what is known to be wrong with it.

use std::fmt;
use std::ops::RangeInclusive;

use guardian_hook::protocol::{Installed, Program};

use super::{Obstacle, Text};
use crate::Policy;
use crate::tasks::DUMP;

/// A known fault of released texts.
pub(super) struct Harm {
    pub(super) engine: &'static str,
    pub(super) versions: RangeInclusive<usize>,
    pub(super) part: Part,
    /// What the script does, as a clause without a subject.
    effect: &'static str,
}

/// The part of a policy whose script has a fault.
#[derive(Clone, Copy)]
pub(super) enum Part {
    /// A hook that the webhook copies into the pod template.
    HookInPod(&'static str),
    Switchover,
    Dump,
}

impl Part {
    pub(super) fn program(self, policy: &Policy) -> Option<&Program> {
        let hook = match self {
            Self::HookInPod(name) => policy.hooks.get(name),
            Self::Switchover => policy.hooks.get("switchover"),
            Self::Dump => policy.tasks.get(DUMP).map(|task| &task.hook),
        };
        hook.map(|hook| &hook.program)
    }
}

impl Harm {
    /// The newest of its texts that has this program as a script.
    fn version_with(&self, program: &Program) -> Option<usize> {
        let Program::Script { name, text } = program else { return None };
        let script_of = |version| Text::find(self.engine, version)?.whole_script(name);
        self.versions.clone().rfind(|version| script_of(*version).as_deref() == Some(&**text))
    }
}

const fn harm(engine: &'static str, versions: RangeInclusive<usize>, part: Part, effect: &'static str) -> Harm {
    Harm { engine, versions, part, effect }
}

const INIT: Part = Part::HookInPod("init");
const INCOMPLETE_MARIADB_DUMPS: &str = "makes dumps that lack MariaDB's row history, and whose events may be switched off";
const INCOMPLETE_POSTGRES_DUMPS: &str = "can leave databases, grants and settings out of its dumps";
const TIGHT_VOLUME: &str = "can leave PostgreSQL read-only, or give up needed WAL, on a nearly full volume";
const EMPTY_PRIMARY: &str = "can let the replicas copy a primary that has lost its data";
const NO_SETSID: &str = "stops a switchover halfway if the image lacks setsid";

pub(super) static HARMS: [Harm; 21] = [
    harm("etcd", 1..=1, INIT, "can delete a member's data without a quorum"),
    harm("galera", 1..=1, INIT, "can start a member without its data"),
    harm("galera", 2..=2, Part::Dump, INCOMPLETE_MARIADB_DUMPS),
    harm("galera-basic", 1..=1, Part::Dump, INCOMPLETE_MARIADB_DUMPS),
    harm("kafka", 1..=1, INIT, "can start an empty broker that wipes partitions"),
    harm("mongodb", 1..=1, INIT, "can empty a restored volume that has the last copy of the data"),
    harm("mysql", 1..=1, INIT, "can start an empty database on a member's volume"),
    harm("mysql", 2..=2, Part::Dump, "makes dumps whose events may be switched off"),
    harm("mysql-basic", 1..=1, Part::Dump, INCOMPLETE_MARIADB_DUMPS),
    harm("postgres", 1..=1, INIT, "can delete intact data, and logs the superuser's password, which you should change"),
    harm("postgres", 2..=2, Part::Dump, INCOMPLETE_POSTGRES_DUMPS),
    harm("postgres", 5..=5, INIT, TIGHT_VOLUME),
    harm("postgres-basic", 1..=1, Part::Dump, INCOMPLETE_POSTGRES_DUMPS),
    harm("postgres-basic", 4..=4, INIT, TIGHT_VOLUME),
    harm("rabbitmq", 1..=1, INIT, "can delete the only replicas of a queue"),
    harm("redis", 1..=1, INIT, EMPTY_PRIMARY),
    harm("redis-failover", 1..=1, INIT, EMPTY_PRIMARY),
    harm("redis-failover", 2..=2, Part::Switchover, NO_SETSID),
    harm("redis-failover", 3..=5, Part::HookInPod("preStop"), NO_SETSID),
    harm("redis-sentinel", 1..=4, Part::Switchover, "skips its switchover without an error if the image lacks sed"),
    harm("zookeeper", 1..=1, INIT, "can delete a member's data, and lets a restored volume vote with old data"),
];

/// What the owner of a policy is told that runs a released text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outdated {
    /// Which text it runs, and why.
    pub situation: String,
    /// The known fault of that text.
    pub harm: Option<String>,
    /// The way to the present text.
    pub remedy: String,
}

impl Outdated {
    /// Its sentences, without their full stops.
    pub fn sentences(self) -> impl Iterator<Item = String> {
        [Some(self.situation), self.harm, Some(self.remedy)].into_iter().flatten()
    }
}

impl fmt::Display for Outdated {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&Vec::from_iter(self.clone().sentences()).join(". "))
    }
}

impl Policy {
    /// Reports a policy with `from` that gets no fixes, or a copy of a text or of a script with a known fault.
    #[must_use]
    pub fn outdated(&self) -> Option<Outdated> {
        let origin = self.origin.as_ref()?;
        let Some(old_text) = &origin.old_text else { return self.harmful_own_script() };
        let engine = origin.engine;
        let numbered = format!("{engine}@{}", old_text.text.version);
        let known = HARMS.iter().find(|harm| harm.engine == engine && harm.versions.contains(&old_text.text.version));
        let harm = known.map(|harm| format!("{numbered} {}", harm.effect));
        let (situation, remedy) = match &old_text.obstacle {
            Some(Obstacle { why, change }) => (
                format!("policy {} keeps the scripts of {numbered} and gets no fixes, because {why}", self.name),
                format!("{change}, and write `from: {engine}`"),
            ),
            None if harm.is_some() => (
                format!("policy {} is a copy of the scripts of {numbered}", self.name),
                format!("Replace it by a policy with `from: {engine}`, which `guardian new` writes"),
            ),
            None => return None,
        };
        Some(Outdated { situation, harm, remedy })
    }

    /// `kubectl apply` keeps the keys of a ConfigMap that it has not applied itself, so the scripts of a copy can outlive its document.
    fn harmful_own_script(&self) -> Option<Outdated> {
        let origin = self.origin.as_ref().filter(|origin| !origin.replaced.is_empty())?;
        let engine = origin.engine;
        HARMS.iter().filter(|harm| harm.engine == engine).find_map(|harm| {
            let program = harm.part.program(self).filter(|program| self.is_own(program))?;
            let Program::Script { name, .. } = program else { return None };
            let numbered = format!("{engine}@{}", harm.version_with(program)?);
            Some(Outdated {
                situation: format!(
                    "policy {} has the script {name} of {numbered}, which runs in place of the built-in one",
                    self.name
                ),
                harm: Some(format!("{numbered} {}", harm.effect)),
                remedy: "Remove the old scripts from its ConfigMap, which `kubectl replace` does and `kubectl apply` may not"
                    .to_owned(),
            })
        })
    }

    /// Says which hook of a pod template has a known fault, if the next template change replaces its script.
    #[must_use]
    pub fn harm_in_template(&self, installed: &Installed) -> Option<String> {
        let engine = self.origin.as_ref()?.engine;
        HARMS.iter().filter(|harm| harm.engine == engine).find_map(|harm| {
            let Part::HookInPod(hook) = harm.part else { return None };
            let in_pod = &installed.hooks.get(hook)?.program;
            if harm.part.program(self) == Some(in_pod) {
                return None;
            }
            let version = harm.version_with(in_pod)?;
            Some(format!("its pods still have the hook {hook} of {engine}@{version}, which {}", harm.effect))
        })
    }
}
