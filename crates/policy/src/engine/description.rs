//! The key `database` of `engine.yaml`: how a database is recognised in manifests, and who forms its cluster.
//!
//! A *phrase* is looked for in the commands, variables and configuration files of a pod. Case and quotes do not matter, `-` equals `_`,
//! and `=` equals a space.

use serde::Deserialize;
use serde::de::IgnoredAny;

/// What the guardian knows about a database without asking it.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct Description {
    /// Its name in messages.
    pub title: String,
    /// Only the generator reads this key.
    #[serde(rename = "manual")]
    _manual: Option<IgnoredAny>,
    /// What points to its server in a container.
    pub signs: Signs,
    /// In place of `signs`: the basic policy of the database whose server it uses.
    pub server_of: Option<String>,
    /// The code that decides what the other keys cannot say. Most databases need none.
    pub logic: Option<Logic>,
    /// Whether it always elects its leader itself, so that a policy must not have `failover`.
    pub elects: bool,
    /// Whether it forms its cluster from its configuration, without a script that adds members.
    pub forms_itself: bool,
    /// Phrases that show that the chart forms the cluster.
    pub formed_by: Vec<String>,
    /// Phrases that make a server the replica of a primary. The clients of such a database cannot find the primary themselves.
    pub replica_with: Vec<String>,
    /// Programs and modes that choose the primary.
    pub managers: Vec<Manager>,
    /// The options and variables that name the folder of the data.
    pub data_folder_keys: Vec<String>,
    /// The subfolders of that folder without which the data is damaged, and which users give a volume of their own.
    pub parts_of_data: Vec<String>,
    /// Which versions can open the data of which others.
    pub releases: Vec<Releases>,
    /// The setting with which the server starts empty, unless it was first turned on in the running one.
    pub switch: Option<Switch>,
    /// Texts in the error of a write check which mean that the server runs, and has refused the login of the hooks.
    pub login_errors: Vec<String>,
    /// Phrases without which it stores no data in its pods. Without any, it always does.
    pub stores_with: Vec<String>,
    /// The settings that decide whether acknowledged writes survive a crash.
    pub durability: Option<Durability>,
    /// Its images that have no `/bin/sh`.
    pub without_shell: Option<WithoutShell>,
    /// What `status` advises under a basic policy, where the usual advice would not work.
    pub remedies: Remedies,
}

/// What a person has to do, each as sentences without the last full stop.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct Remedies {
    /// For a member whose files are lost or damaged, if new volumes are not enough.
    pub lost_member: Option<String>,
    /// For a cluster whose members do not start by themselves after all have stopped.
    pub all_down: Option<String>,
}

/// What points to a database in a container.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Signs {
    /// The programs that start its server, with their first argument if that matters.
    pub servers: Vec<String>,
    /// Other programs of its image, which run without a server, or words in the names of images that have only such a program.
    pub tools: Vec<String>,
    /// Words in the names of its images.
    pub images: Vec<String>,
    /// The beginnings of variables that its server reads, and its clients do not.
    pub variables: Vec<String>,
    /// The variables that are enough to recognise the server in an image with another name.
    pub decisive: Vec<String>,
    /// Programs and paths that probes use to ask it.
    pub probes: Vec<String>,
    /// The usual port for clients.
    pub port: u64,
}

/// The databases that need code of their own in `recognition` or `checks`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum Logic {
    /// Sentinel, cluster mode, and passwords that are only hashes.
    Redis,
    /// Managers, `pg_basebackup -R`, and synchronous standbys.
    Postgres,
    /// Group replication, and the settings that make a server a member of Galera.
    MySql,
    /// The file by which the full policy starts the cluster.
    Galera,
    /// Arbiters and routers, which have no data.
    MongoDb,
    /// Listeners, and which pods are controllers.
    Kafka,
    /// An initial cluster that names all members.
    Etcd,
}

/// How the manifests show that a crash loses acknowledged writes.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct Durability {
    /// Phrases that switch durability off.
    pub off_with: Vec<String>,
    /// Phrases that switch it on. If there are phrases of both kinds, nothing is known.
    pub on_with: Vec<String>,
    /// For a database that is not durable by default: phrases, also in the name of the image, which show that the default may not apply.
    pub off_unless: Vec<String>,
    /// What a crash loses, as a sentence.
    pub consequence: String,
    /// What to change, as a sentence.
    pub remedy: String,
}

/// A program or a mode that chooses the primary.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Manager {
    /// The phrase that shows it.
    pub word: String,
    /// Its name in messages.
    pub title: String,
}

/// Images that have no shell.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct WithoutShell {
    /// Their names without a tag. A name with a slash also matches in any registry.
    pub repositories: Vec<String>,
    /// The first version without a shell of each release series, in ascending order. Empty if no version has one.
    pub since: Vec<String>,
    /// A word in the tags of the variants that have a shell.
    pub unless_tag_has: Option<String>,
}

/// The versions of one server, as the tags of its images name them.
#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct Releases {
    /// The server's name in messages. Between servers with different titles, only the `formats` are compared.
    pub title: String,
    /// The whole names of the images, without their registry and folder.
    pub images: Vec<String>,
    /// What precedes the version in a tag that has several, such as `pg` in `2.17-pg16`. Without it, the tag begins with the version.
    pub tag_prefix: String,
    /// How many numbers of a version name its release series: 1 for PostgreSQL 17.5, and 2 for MySQL 8.4.3.
    pub numbers: usize,
    /// The lowest first number that is taken for a version of the server, and not of somebody's own image.
    pub oldest: u32,
    /// Whether a later series opens the data.
    pub upgrades: bool,
    /// Whether an earlier series can open it.
    pub downgrades: bool,
    /// The series that no upgrade or downgrade may skip.
    pub stops: Vec<String>,
    /// The oldest patch release to which its series can be downgraded, such as `8.0.35`.
    pub oldest_patch: Option<String>,
    /// The series that tags with one number have reached, such as `8.4` for `mysql:8`.
    pub moving_tags: Vec<String>,
    /// The formats of its files, from the oldest to the newest. A version reads all that it has reached, and writes the last of them.
    pub formats: Vec<Format>,
    /// Phrases with which the server tries to read files of any format.
    pub any_format_with: Vec<String>,
    /// The changes of the version about which only the database can tell.
    pub caveats: Vec<Caveat>,
    /// The options with which a release no longer starts.
    pub removed_options: Vec<RemovedOptions>,
    /// The C library of the tags without `alpine`, if the indexes depend on it.
    pub libc: Option<String>,
    /// The folders in a registry whose images are known to have that library, besides the official images.
    pub publishers: Vec<String>,
    /// Where the images have their data if nothing else is set, from the oldest version to the newest.
    pub folders: Vec<DefaultFolder>,
}

/// The folder of the data in an image.
#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct DefaultFolder {
    /// The first major version that has it.
    pub since: u32,
    /// Its path, in which `MAJOR` stands for the first number of the version.
    pub path: String,
    /// Whether it is the server's working directory, which `workingDir` and a configuration file can change.
    pub is_working_directory: bool,
    /// The path of the volume that the image declares for it.
    pub declared_volume: Option<String>,
}

/// The options that a release has removed.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RemovedOptions {
    /// The first release that rejects them.
    pub release: String,
    /// Their names with `_`, separated by spaces.
    pub names: String,
}

/// A format of a server's files.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Format {
    /// The first release that reads it.
    pub since: String,
    /// Its name in messages. Servers with different titles use the same name for the same format.
    pub name: String,
}

/// A change of the version that some data cannot follow. The policy's command `inspect` reports whether this data can.
#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct Caveat {
    /// The first release to which it applies. Without one, it applies to every change of the series.
    pub release: Option<String>,
    /// Phrases with which that release accepts the data all the same.
    pub lifted_by: Vec<String>,
    /// What the webhook says if the database has not answered.
    pub warning: String,
}

/// A setting that has to be turned on in the running server first.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Switch {
    /// Phrases that turn it on.
    pub on_with: Vec<String>,
    /// Phrases that turn it off. The command `inspect` prints one of them while it is off.
    pub off_with: Vec<String>,
    /// What the webhook says if it is off in the running server.
    pub refusal: String,
    /// What it says if the server has not answered.
    pub warning: String,
}
