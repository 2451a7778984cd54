//! Where a pod template keeps the data of its database, which version opens it, and whether another template can go on with that data.
//!
//! The rules are the `releases` in each `engine.yaml`. What a template does not show is never held against it.

use std::cmp::Ordering;
use std::fmt::{self, Display, Formatter};
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::database;
use super::settings::Settings;
use crate::kubernetes::{image_name, image_tag, list, name_of, text};
use crate::policy::Releases;

/// A larger number in a tag is a date or a build number.
const HIGHEST_MAJOR: u32 = 99;

/// The database of a pod template, as far as its data depends on it.
#[derive(Debug)]
pub(crate) struct StoredData<'t> {
    pod: &'t Value,
    pub(crate) container: &'t Value,
    version: Option<Version>,
    /// The folder that the container names.
    named: Option<PathBuf>,
    /// The folder of the image, unless the container may set another one.
    default: Option<PathBuf>,
}

/// Why a template cannot go on with the data of another one.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Objection {
    #[error(
        "{to} cannot open the data of {from}. Copy the data into a new StatefulSet with a dump, as docs/tasks/upgrade-a-major-version.md shows"
    )]
    Upgrade { from: Version, to: Version },
    #[error("{to} cannot open the data that {from} has written. Keep that version, or restore a backup into a new StatefulSet")]
    Downgrade { from: Version, to: Version },
    #[error("{from} cannot be changed to {to} in one step. Go to {stop} first, and wait until all pods run with it")]
    Skips { from: Version, to: Version, stop: &'static str },
    #[error(
        "the data is in {from}, but the server would look in {to}, and start empty. Keep the data folder and the volume's mount as they are"
    )]
    Moves { from: String, to: String },
}

/// A release series, such as MySQL 8.4. A tag such as `8` has only its first number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Version {
    rules: &'static Releases,
    numbers: Vec<u32>,
}

/// A folder on a PVC.
#[derive(Debug, PartialEq, Eq)]
struct Location<'t> {
    /// The name in `volumeClaimTemplates`, or that of the PVC.
    volume: &'t str,
    path: PathBuf,
}

impl<'t> StoredData<'t> {
    /// `None` if the template runs no known database.
    pub(crate) fn of(template: &'t Value) -> Option<Self> {
        let pod = template.get("spec")?;
        let (database, container) = database::server(list(pod, "/containers"))?;
        let (description, settings) = (database.server().description, settings_of(container));
        let rules = description.releases.iter().find(|rules| rules.images.iter().any(|image| image == image_name(container)));
        let version = rules.and_then(|rules| Version::of(rules, image_tag(container)));
        let may_set_it = settings.has_unseen_variables || description.data_folder_keys.iter().any(|key| settings.contains(key));
        let default = version.as_ref().filter(|_| !may_set_it).and_then(Version::default_folder);
        Some(Self { pod, container, version, named: settings.data_folder(database).map(PathBuf::from), default })
    }

    /// Why `new` cannot go on with the data of this template.
    pub(crate) fn objection_to(&self, new: &StoredData<'_>) -> Option<Objection> {
        let has_data = self.folder().map_or_else(|| self.claims().next().is_some(), |folder| self.locate(folder).is_some());
        let of_version = || self.version.as_ref()?.objection_to(new.version.as_ref()?);
        has_data.then(|| of_version().or_else(|| self.move_to(new))).flatten()
    }

    /// Whether `new` looks for the data in another place.
    pub(crate) fn is_moved_by(&self, new: &StoredData<'_>) -> bool {
        self.move_to(new).is_some()
    }

    fn move_to(&self, new: &StoredData<'_>) -> Option<Objection> {
        let theirs = new.folder().or(new.default.as_deref().filter(|_| self.named.is_some()));
        let Some((ours, theirs)) = self.folder().zip(theirs) else { return self.move_of_mount(new) };
        let (from, to) = (self.locate(ours)?, new.locate(theirs));
        (to.as_ref() != Some(&from)).then(|| Objection::Moves {
            from: from.to_string(),
            to: to.map_or_else(|| format!("{}, which is on no PVC", theirs.display()), |to| to.to_string()),
        })
    }

    /// Without both folders, only the mount of the data tells. Of several PVCs, that one is known only by its folder.
    fn move_of_mount(&self, new: &StoredData<'_>) -> Option<Objection> {
        let holds_data = |(at, _): &(&Path, Location<'_>)| self.folder().is_none_or(|folder| folder.starts_with(at));
        let [(at, from)]: [_; 1] = self.claims().filter(holds_data).collect::<Vec<_>>().try_into().ok()?;
        let is_named_there = new.named.as_deref().is_some_and(|folder| new.locate(folder).is_some_and(|to| to == from));
        (new.locate(at).as_ref() != Some(&from) && !is_named_there).then(|| Objection::Moves {
            from: from.to_string(),
            to: format!("{}, where that is no longer mounted", at.display()),
        })
    }

    /// Another image with the same name may have another folder, so that of the image counts only if it is on a PVC.
    fn folder(&self) -> Option<&Path> {
        self.named.as_deref().or(self.default.as_deref().filter(|folder| self.locate(folder).is_some()))
    }

    /// The container's mounts of PVCs, each with its path in the container.
    fn claims(&self) -> impl Iterator<Item = (&'t Path, Location<'t>)> {
        let mounts = list(self.container, "/volumeMounts").iter().map(mount_path);
        mounts.filter_map(|at| Some((at, self.locate(at)?)))
    }

    /// Where a folder of the container is stored. `None` if that is no PVC.
    fn locate(&self, folder: &Path) -> Option<Location<'t>> {
        let mounts = list(self.container, "/volumeMounts").iter().filter(|mount| folder.starts_with(mount_path(mount)));
        let mount = mounts.max_by_key(|mount| mount_path(mount).components().count())?;
        // A volume that the template does not list is one of `volumeClaimTemplates`.
        let volume = match list(self.pod, "/volumes").iter().find(|volume| name_of(volume) == name_of(mount)) {
            Some(listed) => listed.pointer("/persistentVolumeClaim/claimName")?.as_str()?,
            None => name_of(mount),
        };
        let part = Path::new("/").join(text(mount, "/subPath")).join(text(mount, "/subPathExpr"));
        Some(Location { volume, path: part.join(folder.strip_prefix(mount_path(mount)).ok()?).components().collect() })
    }
}

/// The folder of the data, if the command or the variables of this container name it.
pub(crate) fn named_folder(container: &Value) -> Option<String> {
    let (database, _) = database::server(std::slice::from_ref(container))?;
    settings_of(container).data_folder(database).map(str::to_owned)
}

fn settings_of(container: &Value) -> Settings {
    Settings::of(&json!({"spec": {"template": {"spec": {"containers": [container]}}}}), container, &[])
}

fn mount_path(mount: &Value) -> &Path {
    Path::new(text(mount, "/mountPath"))
}

impl Version {
    fn of(rules: &'static Releases, tag: &str) -> Option<Self> {
        let mut words = tag.trim_start_matches('v').split('-');
        let mut numbers = numbers(words.find_map(|word| word.strip_prefix(&rules.tag_prefix))?);
        numbers.truncate(rules.numbers);
        (rules.oldest..=HIGHEST_MAJOR).contains(numbers.first()?).then_some(Self { rules, numbers })
    }

    fn default_folder(&self) -> Option<PathBuf> {
        let major = *self.numbers.first()?;
        let folder = self.rules.folders.iter().rfind(|folder| folder.since <= major)?;
        Some(folder.path.replace("MAJOR", &major.to_string()).into())
    }

    fn objection_to(&self, new: &Self) -> Option<Objection> {
        let (rules, from, to) = (self.rules, self.clone(), new.clone());
        let direction = compare(&self.numbers, &new.numbers);
        let is_between =
            |stop: &&String| [compare(&self.numbers, &numbers(stop)), compare(&numbers(stop), &new.numbers)] == [direction; 2];
        let mut skipped = rules.stops.iter().filter(is_between);
        match direction {
            _ if rules.title != new.rules.title => None,
            Ordering::Equal => None,
            Ordering::Less if !rules.upgrades => Some(Objection::Upgrade { from, to }),
            Ordering::Greater if !rules.downgrades => Some(Objection::Downgrade { from, to }),
            Ordering::Less => skipped.next().map(|stop| Objection::Skips { from, to, stop }),
            Ordering::Greater => skipped.next_back().map(|stop| Objection::Skips { from, to, stop }),
        }
    }
}

fn numbers(version: &str) -> Vec<u32> {
    version.split('.').map_while(|number| number.parse().ok()).collect()
}

/// Compares only the numbers that both have, because `8` may be 8.0 or 8.4.
fn compare(one: &[u32], other: &[u32]) -> Ordering {
    one.iter().zip(other).map(|(one, other)| one.cmp(other)).find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}

impl Display for Version {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.rules.title, self.numbers.iter().map(u32::to_string).collect::<Vec<_>>().join("."))
    }
}

impl Display for Location<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} of the volume {}", self.path.display(), self.volume)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `container` has further members of the container, which mounts the claim `data` at `/srv` unless they say otherwise.
    fn template(image: &str, container: &str) -> Value {
        let mut own = json!({"name": "db", "image": image, "volumeMounts": [{"name": "data", "mountPath": "/srv"}]});
        json_patch::merge(&mut own, &serde_saphyr::from_str(&format!("{{{container}}}")).unwrap());
        let claim = |name| json!({"name": name, "persistentVolumeClaim": {"claimName": name}});
        json!({"spec": {"containers": [own], "volumes": [{"name": "scratch", "emptyDir": {}}, claim("first"), claim("second")]}})
    }

    fn objection(old: &Value, new: &Value) -> String {
        StoredData::of(old).unwrap().objection_to(&StoredData::of(new).unwrap()).map(|why| why.to_string()).unwrap_or_default()
    }

    #[test]
    fn a_version_that_cannot_open_the_data_is_refused() {
        for (old, new, why) in [
            ("postgres:17.5", "postgres:18", "PostgreSQL 18 cannot open the data of PostgreSQL 17."),
            (
                "postgres:17-alpine@sha256:0a",
                "registry:5000/bitnami/postgresql:16.4.0-debian-12-r1",
                "that PostgreSQL 17 has written",
            ),
            ("postgis/postgis:16-3.5", "pgvector/pgvector:0.8.0-pg17", "PostgreSQL 17 cannot"),
            ("timescale/timescaledb:2.17.2-pg16", "timescale/timescaledb:latest-pg17", "PostgreSQL 17 cannot"),
            ("mysql:5.7", "mysql:9", "Go to 8.0 first"),
            ("mysql:8.0.40", "mysql:9.1", "Go to 8.4 first"),
            ("mysql:8.4", "mysql:8.0", "that MySQL 8.4 has written"),
            ("mariadb:11.4", "mariadb:10.11", "that MariaDB 11.4 has written"),
            ("mongo:6.0", "mongo:8", "Go to 7.0 first"),
            ("mongo:8.0", "mongo:5.0", "Go to 7.0 first"),
            ("quay.io/coreos/etcd:v3.4.23", "quay.io/coreos/etcd:v3.6.0", "Go to 3.5 first"),
            ("rabbitmq:3.12-management", "rabbitmq:4.1", "Go to 3.13 first"),
        ] {
            let said = objection(&template(old, ""), &template(new, ""));
            assert!(said.contains(why), "{old} to {new}: {said}");
        }
    }

    #[test]
    fn a_legal_change_and_a_tag_that_cannot_be_read_pass() {
        for (old, new) in [
            ("postgres:17.6", "postgres:17.2-bookworm"),
            ("postgis/postgis:17-3.4", "postgis/postgis:17-3.5"),
            ("timescale/timescaledb:2.17-pg16", "timescale/timescaledb:3.0-pg16"),
            ("postgres:17", "postgres:latest"),
            ("postgres:17", "postgres@sha256:18"),
            ("shop/postgres:1.4", "shop/postgres:2.0"),
            ("shop/postgres:20260101", "shop/postgres:20260202"),
            ("shop/postgres-tuned:11", "shop/postgres-tuned:12"),
            ("mysql:8.0", "mysql:8.4"),
            ("mysql:8.4", "mysql:8"),
            ("mysql:8", "mysql:9.1"),
            ("mysql:8.4.5", "mysql:8.4.2"),
            ("mysql:5.7", "mariadb:10.11"),
            ("mariadb:10.6", "mariadb:11.8"),
            ("mongo:7.0", "mongo:8.0"),
            ("mongo:8.0", "mongo:7.0"),
            ("redis:7", "redis:8"),
        ] {
            assert_eq!(objection(&template(old, ""), &template(new, "")), "", "{old} to {new}");
        }
    }

    #[test]
    fn data_that_moves_is_refused_and_the_same_place_under_another_path_is_not() {
        let pgdata = |folder: &str| format!("env: [{{name: PGDATA, value: '{folder}'}}]");
        let mount = |rest: &str| format!("volumeMounts: [{{{rest}}}]");
        let of_image = mount("name: data, mountPath: /var/lib/postgresql/data");
        for (image, old, new, why) in [
            (
                "postgres:17",
                pgdata("/srv/pg"),
                pgdata("/srv/new"),
                "in /pg of the volume data, but the server would look in /new of",
            ),
            ("postgres:17", pgdata("/srv/pg"), pgdata("/srv/pg/"), ""),
            ("postgres:17", pgdata("/srv/pg"), pgdata("/pg"), "/pg, which is on no PVC"),
            ("postgres:17", pgdata("/srv/pg"), String::new(), "which is on no PVC"),
            ("postgres:17", pgdata("/srv/pg"), pgdata("$(HOME)/pg"), ""),
            ("postgres:17", pgdata("/srv/pg"), "envFrom: [{configMapRef: {name: db}}]".to_owned(), ""),
            ("postgres:17", pgdata("/srv/pg"), pgdata("/mnt") + ", " + &mount("name: data, mountPath: /mnt, subPath: pg"), ""),
            ("postgres:17", pgdata("/tmp/pg"), pgdata("/srv/pg"), ""),
            ("postgres:17", of_image.clone(), format!("{of_image}, {}", pgdata("/var/lib/postgresql/data/pgdata")), "/pgdata of"),
            ("postgres:17", of_image.clone(), format!("{of_image}, {}", pgdata("/var/lib/postgresql/data")), ""),
            ("postgres:17", of_image.clone(), mount("name: data, mountPath: /var/lib/postgresql"), "/data of the volume"),
            ("postgres:latest", of_image.clone(), mount("name: data, mountPath: /var/lib/postgresql"), "no longer mounted"),
            ("mysql:8.4", String::new(), mount("name: data, mountPath: /srv, subPath: mysql"), "no longer mounted"),
            ("mysql:8.4", "args: [--datadir=/srv/a]".to_owned(), "args: [--datadir, /srv/b]".to_owned(), "/b of"),
            ("redis:7", mount("name: first, mountPath: /data"), mount("name: second, mountPath: /data"), "of the volume first"),
            ("redis:7", mount("name: first, mountPath: /data"), mount("name: scratch, mountPath: /data"), "no longer mounted"),
            ("redis:7", mount("name: scratch, mountPath: /data"), mount("name: first, mountPath: /data"), ""),
            (
                "redis:7",
                mount("name: data, mountPath: /data}, {name: first, mountPath: /dumps"),
                mount("name: data, mountPath: /data"),
                "",
            ),
        ] {
            let said = objection(&template(image, &old), &template(image, &new));
            assert!(said.contains(why) && said.is_empty() == why.is_empty(), "{image}, {old} to {new}: {said}");
        }
    }

    #[test]
    fn a_database_without_a_pvc_may_change_its_version() {
        let scratch = "volumeMounts: [{name: scratch, mountPath: /var/lib/postgresql/data}]";
        assert_eq!(objection(&template("postgres:17", scratch), &template("postgres:18", scratch)), "");
    }
}
