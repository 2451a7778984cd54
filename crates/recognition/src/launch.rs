//! The settings with which a server starts, if no script lies between the container and the server.
//!
//! [`Settings`](super::Settings) searches everything that a pod has, and cannot tell which of two contradicting settings wins. Here, only the
//! arguments and the configuration file that they name count, and a later setting overrides an earlier one, as in the server.

use std::path::{Path, PathBuf};

use guardian_objects::{ConfigMap, Container, Object, PodSpec};
use guardian_policy::Logic;
use serde_json::Value;

use super::database::Database;
use super::hardened::Hardened;
use super::settings::find;
use super::support;

/// Servers that add a configuration of their own.
const WRAPPERS: [&str; 5] = ["redis-stack-server", "patroni", "pg_autoctl", "stolon-keeper", "mysqld_safe"];

/// The start of a server.
#[derive(Debug)]
pub struct Launch<'a> {
    database: Database,
    container: &'a Container,
    arguments: Vec<&'a str>,
    /// The text of its configuration file, which is empty if it has none. `None` if that file was not given.
    file: Option<&'a str>,
}

/// What a Redis writes to its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Persistence {
    /// It logs each write.
    AppendOnlyFile,
    /// It saves all data from time to time.
    Snapshots,
    /// It saves no file.
    Nothing,
}

impl<'a> Launch<'a> {
    /// `others` may have the pod's ConfigMaps. `None` if a script starts the server.
    pub fn of(database: Database, pod: &'a PodSpec, container: &'a Container, others: &[&'a Object]) -> Option<Self> {
        let database = database.server();
        let mut launch = Self { database, container, arguments: arguments(database, container)?, file: Some("") };
        if let Some(path) = launch.path_of_file() {
            let includes_others = |file: &str| file.lines().any(|line| line.split_whitespace().next() == Some("include"));
            launch.file = mounted_file(pod, container, Path::new(path), others).filter(|file| !includes_others(file));
        }
        Some(launch)
    }

    fn path_of_file(&self) -> Option<&'a str> {
        if self.database.has(Logic::Redis) {
            self.arguments.first().copied().filter(|first| !first.starts_with("--"))
        } else {
            self.option(&["--config", "-f"]).filter(|_| self.database.has(Logic::MongoDb))
        }
    }

    /// The value of the last of these options, as `NAME VALUE` or `NAME=VALUE`.
    fn option(&self, names: &[&str]) -> Option<&'a str> {
        let value_at = |at: usize| {
            let argument: &'a str = self.arguments.get(at)?;
            match argument.split_once('=') {
                Some((name, value)) => names.contains(&name).then_some(value),
                None => self.arguments.get(at + 1).copied().filter(|_| names.contains(&argument)),
            }
        };
        (0..self.arguments.len()).rev().find_map(value_at)
    }

    /// The data folder that the arguments or the file name. For Redis, it is also the default one.
    pub fn folder(&self) -> Option<PathBuf> {
        let folder = match self.database.description.logic? {
            Logic::Redis => return self.folder_of_redis(),
            // `-D` can also name a folder that has only the configuration.
            Logic::Postgres => self
                .option(&["data_directory", "--data_directory", "--data-directory"])
                .or_else(|| self.option(&["-D"]).filter(|path| !path.starts_with("/etc") && !path.contains("conf")))?,
            Logic::MongoDb => {
                let in_file =
                    || self.file?.lines().find_map(|line| line.trim().strip_prefix("dbPath:")?.split_whitespace().next());
                self.option(&["--dbpath"]).or_else(in_file)?
            }
            Logic::Etcd => self.option(&["--data-dir"])?,
            Logic::MySql | Logic::Galera | Logic::Kafka => self.option(&["--datadir"])?,
        };
        Some(PathBuf::from(unquoted(folder))).filter(|path| path.is_absolute() && !folder.contains('$'))
    }

    fn folder_of_redis(&self) -> Option<PathBuf> {
        let folder = Path::new(self.directive("dir", ".")?);
        let own = Some(self.container.working_dir()).filter(|own| !own.is_empty());
        let working = || own.or_else(|| Some(support::image_folder(self.database, self.container)?.path.as_str()));
        let path = if folder.is_absolute() { folder.to_owned() } else { Path::new(working()?).join(folder) };
        Some(path.components().collect())
    }

    /// The first word of the value that Redis ends up with. `None` for another database, and if an unseen file or a variable decides.
    pub(crate) fn directive(&self, name: &str, default: &'static str) -> Option<&'a str> {
        let value_of = |line: &'a str, next: Option<&'a str>| {
            let mut words = line.split_whitespace();
            words.next().filter(|key| key.eq_ignore_ascii_case(name))?;
            Some(words.next().or_else(|| next?.split_whitespace().next()).unwrap_or_default())
        };
        let argument_at = |at: usize| {
            let next = self.arguments.get(at + 1).copied().filter(|next| !next.starts_with("--"));
            value_of(self.arguments.get(at)?.strip_prefix("--")?, next)
        };
        let in_file = || Some(self.file?.lines().rev().find_map(|line| value_of(line, None)).unwrap_or(default));
        let value = (0..self.arguments.len()).rev().find_map(argument_at).or_else(in_file)?;
        Some(unquoted(value)).filter(|value| self.database.has(Logic::Redis) && !value.contains('$'))
    }

    /// Whether Redis has an append-only file.
    pub(crate) fn appends(&self) -> Option<bool> {
        Some(self.directive("appendonly", "no")?.eq_ignore_ascii_case("yes"))
    }

    /// Whether Redis has a save point, and so also writes a snapshot when it stops.
    pub(crate) fn takes_snapshots(&self) -> Option<bool> {
        Some(!self.directive("save", "3600")?.is_empty())
    }

    /// How a Redis saves its data, if its settings show that.
    pub fn persistence(&self) -> Option<Persistence> {
        Some(if self.appends()? {
            Persistence::AppendOnlyFile
        } else if self.takes_snapshots()? {
            Persistence::Snapshots
        } else {
            Persistence::Nothing
        })
    }
}

/// The arguments that the server gets. The entry points of the official images start it with the container's, and Valkey's adds a variable.
fn arguments(database: Database, container: &Container) -> Option<Vec<&str>> {
    let words = container.command_as_written().iter().chain(container.args_as_written());
    let mut words: Vec<&str> = words.map(Value::as_str).collect::<Option<_>>()?;
    if words.first().is_some_and(|first| first.ends_with("docker-entrypoint.sh")) {
        words.remove(0);
    }
    let program = words.first().and_then(|first| first.rsplit('/').next()).unwrap_or_default();
    if database.description.signs.servers.iter().any(|server| server == program) && !WRAPPERS.contains(&program) {
        words.remove(0);
    } else {
        let is_official = support::image_folder(database, container).is_some_and(|folder| folder.unless.is_empty());
        // Without arguments, the hardened Redis reads a configuration file of its own.
        let has_own_file = words.is_empty() && database.has(Logic::Redis) && Hardened::of(container).is_some();
        let is_for_server =
            |first: &&str| first.starts_with('-') || Path::new(first).extension().is_some_and(|end| end == "conf");
        if !is_official || has_own_file || !words.first().is_none_or(is_for_server) {
            return None;
        }
    }
    let has_more = container.env().iter().any(|variable| variable.name().ends_with("_EXTRA_FLAGS"))
        || container.image_name() == "valkey" && !container.env_from().is_empty();
    (!has_more).then_some(words)
}

/// The text of a file in the container, if it comes from one of these ConfigMaps.
fn mounted_file<'a>(pod: &PodSpec, container: &Container, path: &Path, others: &[&'a Object]) -> Option<&'a str> {
    let mounts = container.mounts().iter().filter(|mount| path.starts_with(mount.path()));
    let mount = mounts.max_by_key(|mount| mount.path().len())?;
    let inside = Path::new(mount.sub_path()).join(path.strip_prefix(mount.path()).ok()?);
    let source = pod.volume(mount.volume())?.config_map()?;
    let key = match source.items() {
        [] => inside.file_name()?.to_str()?,
        items => items.iter().find(|item| Path::new(item.path()) == inside)?.key(),
    };
    find::<ConfigMap>(others, source.name())?.value(key)
}

fn unquoted(value: &str) -> &str {
    value.trim_matches(['"', '\''])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Persistence::{AppendOnlyFile, Nothing, Snapshots};
    use super::*;
    use crate::database;

    /// What the server saves, and where. The ConfigMap at `/conf` has `file` under the key `own.conf`.
    fn ask(image: &str, container: &str, file: &str) -> (Option<Persistence>, Option<PathBuf>) {
        let mut own = json!({"name": "db", "image": image, "volumeMounts": [{"name": "conf", "mountPath": "/conf"}]});
        json_patch::merge(&mut own, &serde_saphyr::from_str(&format!("{{{container}}}")).unwrap());
        let pod = PodSpec::from_json(json!({"containers": [own], "volumes": [{"name": "conf", "configMap": {"name": "conf"}}]}));
        let map = Object::from_json(json!({"kind": "ConfigMap", "metadata": {"name": "conf"}, "data": {"own.conf": file}}));
        let (database, container) = database::server(pod.containers()).unwrap();
        Launch::of(database, &pod, container, &[&map]).map(|launch| (launch.persistence(), launch.folder())).unwrap_or_default()
    }

    #[test]
    fn the_last_setting_of_redis_wins_and_only_the_file_that_it_reads_counts() {
        let by_sub_path = "args: [/etc/r.conf], volumeMounts: [{name: conf, mountPath: /etc/r.conf, subPath: own.conf}]";
        for (container, file, expected) in [
            ("", "appendonly yes", Some(Snapshots)),
            ("args: [/conf/own.conf]", "appendonly yes", Some(AppendOnlyFile)),
            (by_sub_path, "APPENDONLY \"yes\"", Some(AppendOnlyFile)),
            ("args: [/conf/own.conf]", "appendonly yes\nsave 60 1\nappendonly no\nsave \"\"", Some(Nothing)),
            ("args: [/conf/own.conf]", "save \"\"\nsave 60 1\n# appendonly yes", Some(Snapshots)),
            ("args: [/conf/own.conf, --appendonly, 'no', --save, '']", "appendonly yes", Some(Nothing)),
            ("command: [redis-server, --save, --appendonly no]", "", Some(Nothing)),
            ("command: [redis-server, /etc/unseen.conf, --appendonly yes]", "", Some(AppendOnlyFile)),
            ("command: [redis-server, /etc/unseen.conf]", "", None),
            ("args: [/conf/own.conf]", "include /etc/more.conf", None),
            ("args: [--appendonly, $(APPEND)]", "", None),
            ("command: [sh, -c, redis-server --appendonly yes]", "", None),
        ] {
            assert_eq!(ask("redis:7", container, file).0, expected, "{container} {file}");
        }
        assert_eq!(ask("bitnami/redis:7", "", "").0, None);
        assert_eq!(ask("postgres:17", "", "").0, None);
    }

    #[test]
    fn the_folder_is_the_one_that_the_server_is_given() {
        for (image, container, file, expected) in [
            ("redis:7", "args: [/conf/own.conf]", "dir /tmp/", Some("/tmp")),
            ("redis:7", "args: [/conf/own.conf]", "dir ./", Some("/data")),
            ("redis:7", "args: [/conf/own.conf, --dir, db], workingDir: /srv", "dir /tmp", Some("/srv/db")),
            ("shop/redis:7", "command: [redis-server]", "", None),
            ("postgres:17", "args: [-D, /tmp/x]", "", Some("/tmp/x")),
            ("postgres:17", "args: [postgres, -c, data_directory=/a, -D, /b]", "", Some("/a")),
            ("postgres:17", "args: [postgres, -D, /etc/postgresql]", "", None),
            ("postgres:17", "args: [-c, fsync=on]", "", None),
            ("mongo:8", "args: [--config, /conf/own.conf]", "storage:\n  dbPath: \"/tmp/db\" # here", Some("/tmp/db")),
            ("mongo:8", "args: ['--dbpath=/srv/$(POD)']", "", None),
            ("quay.io/coreos/etcd:v3.6.0", "command: [etcd, --data-dir=/tmp/e]", "", Some("/tmp/e")),
        ] {
            assert_eq!(ask(image, container, file).1, expected.map(PathBuf::from), "{container} {file}");
        }
    }
}
