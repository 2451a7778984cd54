//! What the name and the tag of an image tell about its server: the release, its end of life, its data folder, and whether the image gets
//! updates. The tables are in `engines/support.yaml`.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::path::PathBuf;
use std::sync::LazyLock;

use guardian_objects::Container;
use guardian_policy::Logic;
use jiff::civil::Date;
use serde::Deserialize;

use super::database::Database;
use super::hardened::{Hardened, plain_name};
use super::settings::Settings;

/// A larger number in a tag is a date or a build number.
const HIGHEST_MAJOR: u32 = 99;
/// The first release of PostgreSQL that a tag is taken to name.
const OLDEST_POSTGRES: u32 = 9;
/// The names of Docker Hub.
const HUB: [&str; 3] = ["docker.io/", "index.docker.io/", "registry-1.docker.io/"];

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Tables {
    checked: Date,
    servers: Vec<Server>,
    frozen: Vec<Frozen>,
    folders: Vec<ImageFolder>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Server {
    title: String,
    policies: BTreeMap<String, String>,
    ends: Vec<(String, Option<Date>)>,
}

/// An account on Docker Hub whose images get no more updates.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Frozen {
    /// The account in the registry.
    pub account: String,
    /// The day since which its images get no updates.
    pub since: Date,
    /// The account to which its tags with a version were moved.
    pub moved_to: Option<String>,
}

/// The folder in which some images have their data unless they are told otherwise.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ImageFolder {
    /// `MAJOR` stands for the first number of the version.
    pub(crate) path: String,
    /// The path of the volume that they declare.
    pub declares: Option<String>,
    /// Parts of the names of variables with which their start scripts choose another folder.
    pub(crate) unless: Vec<String>,
    images: Vec<String>,
    since: Option<u32>,
    before: Option<u32>,
}

// The tests show that the file can be read.
static TABLES: LazyLock<Tables> =
    LazyLock::new(|| serde_saphyr::from_str(include_str!("../engines/support.yaml")).unwrap_or_default());

/// The day on which the tables were compared with their sources.
pub fn checked() -> Date {
    TABLES.checked
}

/// The database whose server this one uses, and whose `engine.yaml` describes its images.
pub fn server_of(database: Database) -> Database {
    database.description.server_of.as_deref().and_then(Database::of_engine).unwrap_or(database)
}

/// The release of a server, as far as the tag shows it: `8` may be 8.0 or 8.4.
#[derive(Debug)]
pub struct Release {
    server: &'static Server,
    numbers: Vec<u32>,
}

/// When the makers of a release stop mending it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct End {
    /// The last day with updates.
    pub day: Date,
    /// If not, the release is older than the table, and ended before that day.
    pub is_exact: bool,
}

impl Release {
    /// `None` if the tag may be the version of something else than the server.
    pub fn of(database: Database, container: &Container) -> Option<Self> {
        let image = plain_name(container);
        let tag = container.image_tag().trim_start_matches('v');
        let base = server_of(database);
        let rules = base.description.releases.iter().find(|rules| rules.images.iter().any(|known| known == image));
        // Images with an extension name the release of PostgreSQL like this: `2.17-pg16`.
        let mut marked = tag.split('-').filter_map(|word| word.strip_prefix("pg"));
        let marked = marked.find(|rest| base.has(Logic::Postgres) && !numbers(rest).is_empty());
        let (title, oldest) = match (marked, rules) {
            (Some(_), _) => (base.title(), OLDEST_POSTGRES),
            (None, Some(rules)) => (rules.title.as_str(), rules.oldest),
            (None, None) => (image, 2),
        };
        let server = TABLES.servers.iter().find(|server| server.title.eq_ignore_ascii_case(title))?;
        let mut numbers = numbers(marked.or(tag.split('-').next())?);
        numbers.truncate(server.ends.first().map_or(2, |(series, _)| series.split('.').count()));
        (oldest..=HIGHEST_MAJOR).contains(numbers.first()?).then_some(Self { server, numbers })
    }

    /// The end of the last series that the tag can stand for.
    pub fn end(&self) -> Option<End> {
        let (first, first_end) = self.server.ends.first()?;
        if self.is_before(first) {
            return Some(End { day: (*first_end)?, is_exact: false });
        }
        let meant = self.server.ends.iter().filter(|(series, _)| numbers(series).starts_with(&self.numbers));
        let day = meant.map(|(_, end)| *end).collect::<Option<Vec<Date>>>()?.into_iter().max()?;
        Some(End { day, is_exact: true })
    }

    /// The oldest release that this built-in policy supports, if that is a later one.
    pub(crate) fn is_too_old_for(&self, engine: &str) -> Option<&'static str> {
        self.server.policies.get(engine).map(String::as_str).filter(|oldest| self.is_before(oldest))
    }

    /// Whether it is a release of the server with this title from before a series.
    pub(crate) fn is_older_than(&self, title: &str, series: &str) -> bool {
        self.server.title == title && self.is_before(series)
    }

    /// Compares only the numbers that both have.
    fn is_before(&self, series: &str) -> bool {
        self.numbers.iter().zip(numbers(series)).find(|(own, other)| *own != other).is_some_and(|(own, other)| *own < other)
    }
}

impl Display for Release {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.server.title, self.numbers.iter().map(u32::to_string).collect::<Vec<_>>().join("."))
    }
}

fn numbers(version: &str) -> Vec<u32> {
    version.split('.').map_while(|number| number.parse().ok()).collect()
}

/// An image without its tag and digest, and without the name of Docker Hub.
fn repository(container: &Container) -> String {
    let image = container.image();
    let image = HUB.iter().find_map(|hub| image.strip_prefix(hub)).unwrap_or(image);
    let folder = image.rsplit_once('/').map(|(folder, _)| format!("{folder}/")).unwrap_or_default();
    format!("{folder}{}", container.image_name())
}

/// The entry for an image that gets no more updates. A mirror may have other images under the same name.
pub fn frozen(container: &Container) -> Option<&'static Frozen> {
    let repository = repository(container);
    let has_version = container.image_tag().starts_with(|first: char| first.is_ascii_digit());
    let found = TABLES.frozen.iter().find(|frozen| repository.split('/').next() == Some(frozen.account.as_str()));
    found.filter(|frozen| frozen.moved_to.is_none() || has_version)
}

/// The entry for a well-known image.
pub fn image_folder(database: Database, container: &Container) -> Option<&'static ImageFolder> {
    let repository = Hardened::of(container).map_or_else(|| repository(container), |hardened| hardened.repository());
    let is_named = |image: &String| {
        let folder = if image.contains('/') { "" } else { "library/" };
        repository == *image || format!("/{repository}").ends_with(&format!("/{folder}{image}"))
    };
    let has_release = |folder: &&ImageFolder| {
        let releases = folder.since.unwrap_or(0)..folder.before.unwrap_or(u32::MAX);
        folder.since.or(folder.before).is_none() || major(database, container).is_some_and(|major| releases.contains(&major))
    };
    TABLES.folders.iter().filter(|folder| folder.images.iter().any(is_named)).find(has_release)
}

/// The default folder of a well-known image, unless one of these settings may replace it.
pub fn default_folder(database: Database, container: &Container, settings: &Settings) -> Option<PathBuf> {
    let folder = image_folder(database, container)?;
    let path = folder.path.replace("MAJOR", &major(database, container).unwrap_or_default().to_string());
    folder.unless.iter().all(|variable| !settings.contains(variable)).then(|| path.into())
}

fn major(database: Database, container: &Container) -> Option<u32> {
    Release::of(database, container)?.numbers.first().copied()
}

#[cfg(test)]
mod tests {
    use guardian_policy::Engine;
    use serde_json::json;

    use super::*;

    fn release(engine: &str, image: &str) -> Option<Release> {
        Release::of(Database::of_engine(engine).unwrap(), &Container::from_json(json!({"image": image})))
    }

    #[test]
    fn the_oldest_release_of_a_policy_is_the_one_that_its_description_names() {
        assert!(!TABLES.servers.is_empty());
        for (engine, oldest) in TABLES.servers.iter().flat_map(|server| &server.policies) {
            let supports = &Engine::find(engine).unwrap().card.supports;
            assert!(supports.split([' ', ',']).any(|word| word == oldest), "{engine}: {supports}");
        }
    }

    #[test]
    fn a_release_has_an_end_only_if_the_tag_leaves_no_doubt() {
        for (engine, image, end) in [
            ("postgres", "postgres:13.4-alpine", Some(("2025-11-13", true))),
            ("postgres", "postgres:9.6", Some(("2022-11-10", false))),
            ("postgres", "tensorchord/pgvecto-rs:pg14-v0.2.0", Some(("2026-11-12", true))),
            ("postgres", "timescale/timescaledb:2.17.2-pg16", Some(("2028-11-09", true))),
            ("postgres", "postgres:19", None),
            ("postgres", "postgres", None),
            ("postgres", "shop/postgres:1.4", None),
            ("postgres", "shop/postgres-tuned:11", None),
            ("postgres", "pgvector/pgvector:0.8.0", None),
            ("mysql", "mysql:8.0.40", Some(("2026-04-30", true))),
            ("mysql", "mysql:8", Some(("2032-04-30", true))),
            ("galera", "bitnami/mariadb-galera:10.6.1-debian-11-r0", Some(("2026-07-06", true))),
            ("redis", "redis:4.0.6", Some(("2022-04-27", false))),
            ("redis", "redis:20260101", None),
            ("rabbitmq", "rabbitmq:3-management", Some(("2024-09-17", true))),
            ("rabbitmq", "rabbitmq:4", None),
        ] {
            let found = release(engine, image).and_then(|release| release.end());
            assert_eq!(found, end.map(|(day, is_exact)| End { day: day.parse().unwrap(), is_exact }), "{image}");
        }
    }

    #[test]
    fn a_server_is_too_old_only_if_every_release_of_its_tag_is() {
        for (engine, image, oldest) in [
            ("postgres-basic", "postgres:11", Some("13")),
            ("postgres-basic", "postgres:13", None),
            ("postgres", "postgres:13", Some("15")),
            ("mongodb-basic", "mongo:4.4.29", Some("5.0")),
            ("mysql-basic", "mariadb:10.4", Some("10.5")),
            ("mysql-basic", "mariadb:10.11", None),
            ("mysql-basic", "mariadb:10", None),
        ] {
            assert_eq!(release(engine, image).unwrap().is_too_old_for(engine), oldest, "{image}");
        }
    }

    #[test]
    fn only_the_accounts_on_docker_hub_are_frozen() {
        for (image, account) in [
            ("docker.io/bitnamilegacy/redis:latest", Some("bitnamilegacy")),
            ("bitnami/redis:7.2.4", Some("bitnami")),
            ("registry-1.docker.io/bitnami/redis:latest", None),
            ("bitnami/redis@sha256:1", None),
            ("registry.example.com:5000/bitnami/redis:7.2.4", None),
            ("redis:7.2.4", None),
        ] {
            assert_eq!(
                frozen(&Container::from_json(json!({"image": image}))).map(|frozen| frozen.account.as_str()),
                account,
                "{image}"
            );
        }
    }
}
