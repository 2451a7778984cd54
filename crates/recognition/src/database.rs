//! Which database runs in a container. The signs of each database are in its `engine.yaml`.

use std::cmp::Reverse;
use std::sync::LazyLock;

use guardian_objects::{Container, EnvVar, Probe, mentions};
use guardian_policy::{Description, Engine, Logic, Signs};
use serde::Deserialize;

use super::container::{command_line, commands, has_port, has_word, is_one_of, names_a_tool};

/// How much each kind of sign counts. A program counts more than an image, because Kafka's image also runs ZooKeeper.
const SERVER: u32 = 6;
const IMAGE: u32 = 4;
const VARIABLE: u32 = 2;
const PROBE: u32 = 1;
const PORT: u32 = 2;
/// What recognises a database: its program, its image, a decisive variable, or two other signs. Proxies have its port, and backup jobs its variables.
const ENOUGH: u32 = 3;

/// A database for which there are built-in policies.
#[derive(Clone, Copy, Debug)]
pub struct Database {
    /// The basic policy whose folder describes it.
    pub engine: &'static Engine,
    /// That description.
    pub description: &'static Description,
}

impl PartialEq for Database {
    fn eq(&self, other: &Self) -> bool {
        self.engine.name == other.engine.name
    }
}

impl Database {
    /// All databases, by the name of their folder.
    pub fn all() -> impl Iterator<Item = Self> {
        Engine::all().iter().filter_map(Self::described_by)
    }

    /// The database of the built-in policy with this name.
    #[must_use]
    pub fn of_engine(name: &str) -> Option<Self> {
        let engine = Engine::find(name)?;
        Self::described_by(engine.card.same_database_as.as_deref().map_or(Some(engine), Engine::find)?)
    }

    fn described_by(engine: &'static Engine) -> Option<Self> {
        Some(Self { engine, description: engine.card.database.as_ref()? })
    }

    pub(super) fn with(logic: Logic) -> Option<Self> {
        Self::all().find(|database| database.has(logic))
    }

    /// Whether this code is meant for it.
    #[must_use]
    pub fn has(self, logic: Logic) -> bool {
        self.description.logic == Some(logic)
    }

    /// Its name in messages.
    #[must_use]
    pub fn title(self) -> &'static str {
        &self.description.title
    }

    /// Whether the error of a hook says that its server has refused the login.
    pub fn has_refused_login(self, error: &str) -> bool {
        self.server().description.login_errors.iter().any(|words| error.contains(words))
    }

    /// Its built-in policies, by name.
    pub(super) fn engines(self) -> impl Iterator<Item = &'static Engine> {
        Engine::all().iter().filter(move |engine| Self::of_engine(engine.name) == Some(self))
    }

    /// The database whose server it uses.
    pub(super) fn server(self) -> Self {
        self.description.server_of.as_deref().and_then(Self::of_engine).unwrap_or(self)
    }

    fn signs(self) -> &'static Signs {
        &self.server().description.signs
    }

    /// Whether anything in a container points to this database, however weakly.
    #[must_use]
    pub fn may_run_in(self, container: &Container) -> bool {
        let is_compatible = Unsupported::of(container).is_some_and(|other| other.speaks == Some(self.server()));
        let is_named = has_word(container.name(), &self.signs().images) && !names_a_tool(container.name());
        is_compatible || is_named || Seen::of(container).weight(self.signs()) > 0
    }
}

/// Whether the name of an image has a word of this database. The webhook asks that first, because it needs no parsed StatefulSet.
pub fn image_names(image: &str, database: Database) -> bool {
    let name = image.rsplit('/').next().and_then(|name| name.split([':', '@']).next()).unwrap_or_default();
    has_word(name, &database.signs().images) && !names_a_tool(name)
}

/// The database with the strongest signs, and its container. Of equals, it is the first, so `percona-server-mongodb` is MongoDB.
pub(super) fn server(containers: &[Container]) -> Option<(Database, &Container)> {
    let candidates = containers.iter().filter(|container| Unsupported::of(container).is_none()).flat_map(|container| {
        let seen = Seen::of(container);
        Database::all().map(move |database| {
            let signs = &database.description.signs;
            let weight = seen.weight(signs);
            // A helper with the server's image, variables and port counts only if no other container does.
            let rank = if seen.idles(signs) { weight.min(ENOUGH) } else { weight };
            ((rank, weight), database, container)
        })
    });
    let best = candidates.filter(|((_, weight), ..)| *weight >= ENOUGH).min_by_key(|(order, ..)| Reverse(*order));
    best.map(|(_, database, container)| (database, container))
}

/// Whether a container runs Sentinel, and no Redis server beside it.
pub(super) fn is_sentinel(container: &Container) -> bool {
    let line = command_line(container);
    let image = container.image_name();
    let starts = |programs: &[&str]| commands(&line).any(|command| is_one_of(&command, programs));
    let is_told = line.split_whitespace().any(|word| word == "--sentinel") || starts(&["redis-sentinel", "valkey-sentinel"]);
    let has_image = has_word(image, &["sentinel"]) && Database::with(Logic::Redis).is_some_and(|redis| image_names(image, redis));
    (is_told || has_image || has_port(container, 26379)) && !has_port(container, 6379)
}

/// What a container shows of itself.
struct Seen<'c> {
    container: &'c Container,
    /// Empty for the image of a tool.
    image: &'c str,
    commands: Vec<String>,
    probes: Vec<&'c Probe>,
}

impl<'c> Seen<'c> {
    fn of(container: &'c Container) -> Self {
        let image = container.image_name();
        let probes = [container.readiness_probe(), container.liveness_probe(), container.startup_probe()];
        Self {
            container,
            image: if names_a_tool(image) { "" } else { image },
            commands: commands(&command_line(container)).collect(),
            probes: probes.into_iter().flatten().collect(),
        }
    }

    /// Whether its script does not start the server, and ends in a command that only keeps the container alive.
    fn idles(&self, signs: &Signs) -> bool {
        let last = self.commands.iter().rfind(|command| !is_one_of(command, &["done", "fi", "wait"]));
        last.is_some_and(|last| is_one_of(last, &["sleep", "tail"]))
            && !self.commands.iter().any(|command| is_one_of(command, &signs.servers))
    }

    fn weight(&self, signs: &Signs) -> u32 {
        let starts = |programs: &[String]| self.commands.iter().any(|command| is_one_of(command, programs));
        let variables = || self.container.env().iter().map(EnvVar::name);
        let is_in_probe = |word: &String| self.probes.iter().any(|probe| mentions(*probe, word));
        let found = [
            (SERVER, starts(&signs.servers)),
            // The Vault agent, for example, runs from the server's image beside many applications.
            (IMAGE, has_word(self.image, &signs.images) && !has_word(self.image, &signs.tools) && !starts(&signs.tools)),
            (VARIABLE, variables().any(|name| signs.variables.iter().any(|start| name.starts_with(start)))),
            (ENOUGH - VARIABLE, variables().any(|name| signs.decisive.iter().any(|decisive| name == decisive))),
            (PROBE, signs.probes.iter().any(is_in_probe)),
            (PORT, has_port(self.container, signs.port)),
        ];
        found.into_iter().filter(|(_, is_found)| *is_found).map(|(weight, _)| weight).sum()
    }
}

/// A server that is known by its image, and for which there is no built-in policy.
#[derive(Clone, Copy, Debug)]
pub struct Unsupported {
    /// Its name in messages.
    pub title: &'static str,
    /// The database whose clients work with it. A user may know that the scripts for that one work, too.
    pub speaks: Option<Database>,
    /// Whether it stores data, unlike a proxy or a pure cache.
    pub keeps_data: bool,
}

/// An entry of `engines/unsupported.yaml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Listed {
    image: String,
    title: String,
    speaks: Option<String>,
    #[serde(default)]
    stateless: bool,
}

static LISTED: LazyLock<Vec<Listed>> = LazyLock::new(|| {
    // The test of the kinds shows that the file can be read.
    let mut all: Vec<Listed> = serde_saphyr::from_str(include_str!("../engines/unsupported.yaml")).unwrap_or_default();
    all.retain(|listed| !Database::all().any(|database| database.description.signs.images.contains(&listed.image)));
    all
});

impl Unsupported {
    /// The database of a container, by the name of its image.
    pub fn of(container: &Container) -> Option<Self> {
        let image = container.image_name();
        let listed = LISTED.iter().find(|listed| has_word(image, &[&listed.image]) && !names_a_tool(image));
        let Some(Listed { title, speaks, stateless, .. }) = listed else {
            let sentinel = || Self { title: "only Sentinel", speaks: Database::with(Logic::Redis), keeps_data: false };
            return is_sentinel(container).then(sentinel);
        };
        Some(Self { title, speaks: speaks.as_deref().and_then(Database::of_engine), keeps_data: !stateless })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_helper_that_only_stays_alive_is_not_taken_for_the_server_beside_it() {
        let plain = Container::from_json(json!({"name": "plain", "image": "postgres:17"}));
        let with = |script: &str| {
            Container::from_json(
                json!({"name": "scripted", "image": "postgres:17", "command": ["sh", "-c", script], "ports": [{"containerPort": 5432}]}),
            )
        };
        let chosen = |containers: &[Container]| server(containers).unwrap().1.name().to_owned();
        for idle in ["sh /accounts.sh; exec sleep infinity", "tail -f /dev/null", "while true; do /sync.sh; sleep 60; done"] {
            assert_eq!(chosen(&[with(idle), plain.clone()]), "plain", "{idle}");
            assert_eq!(chosen(&[with(idle)]), "scripted", "{idle}");
        }
        for serving in ["sleep 5; exec /start.sh", "postgres -D /data & sleep infinity"] {
            assert_eq!(chosen(&[plain.clone(), with(serving)]), "scripted", "{serving}");
        }
    }
}
