//! How backups are stored in a restic repository.
//!
//! | restic's host | file | snapshot |
//! |---|---|---|
//! | `NAMESPACE/SET` | `/dump` | A backup. Its tags are the UID of the StatefulSet, and what else is known about the data. |
//! | `NAMESPACE/SET:replaced` | `/dump` | A backup of data that a restore has replaced. |
//! | `NAMESPACE/SET:notes` | `/note` | The inventory of a backup, or the record of its proof. |
//!
//! The hosts differ so that `restic dump --host NAMESPACE/SET latest /dump` always finds a regular backup. Notes are snapshots of their
//! own, because changing a tag needs an exclusive lock and gives the backup another ID. A note names its backup by the ID of its tree,
//! which survives `restic copy` and `restic rewrite`.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};

use guardian_ledger::Fingerprint;
use jiff::Timestamp;
use serde::Deserialize;

/// The only file of a backup.
pub const DUMP_FILE: &str = "/dump";
/// The only file of a note.
pub const NOTE_FILE: &str = "/note";

/// The variable with the source that the definition of the repository names.
pub const SOURCE_VARIABLE: &str = "GUARDIAN_SOURCE";
/// The variable that tells this cluster from a rebuilt or a second one with the same source.
pub const CLUSTER_VARIABLE: &str = "GUARDIAN_CLUSTER_ID";

/// The cluster in which a Job of a defined repository runs. All its snapshots get the tags `source` and `cluster-id`.
#[derive(Clone, Debug, Default)]
pub struct Source {
    /// The name that only one cluster may use at a time.
    pub name: String,
    /// The beginning of the UID of the namespace `kube-system`, or empty.
    pub cluster: String,
}

impl Source {
    /// The tags of a new snapshot.
    #[must_use]
    pub fn tags(&self) -> [String; 2] {
        [format!("source={}", self.name), format!("cluster-id={}", self.cluster)]
    }

    /// Whether this cluster sees a snapshot. One without a source may be from before the definition.
    #[must_use]
    pub fn sees(&self, snapshot: &Snapshot) -> bool {
        snapshot.tag("source").is_none_or(|source| source == self.name)
    }
}

/// An item of `restic snapshots --json`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Snapshot {
    /// Its ID.
    pub id: String,
    pub(super) original: Option<String>,
    pub(super) time: Timestamp,
    pub(super) tree: String,
    pub(crate) hostname: String,
    paths: Vec<String>,
    tags: Vec<String>,
    summary: Summary,
    /// Whether it cannot be read, or has not been [shown to be whole](super::damage).
    #[serde(skip)]
    pub(super) is_damaged: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Summary {
    total_bytes_processed: u64,
}

impl Snapshot {
    /// The size of its files.
    #[must_use]
    pub const fn bytes(&self) -> u64 {
        self.summary.total_bytes_processed
    }

    /// `NAMESPACE/SET`, if it is a backup or a part of an archive.
    #[must_use]
    pub fn database(&self) -> Option<&str> {
        let is_dump = self.paths == [DUMP_FILE];
        let name = if is_dump { self.hostname.split(':').next() } else { self.hostname.strip_suffix(":archive") };
        name.filter(|name| name.contains('/'))
    }

    /// Whether it belongs to one of the hosts of `NAMESPACE/SET`.
    #[must_use]
    pub fn is_of(&self, database: &str) -> bool {
        self.hostname.split(':').next() == Some(database)
    }

    pub(super) fn has_tag(&self, wanted: &str) -> bool {
        self.tags.iter().any(|tag| tag == wanted)
    }

    pub(super) fn tag(&self, key: &str) -> Option<&str> {
        self.tags.iter().find_map(|tag| tag.strip_prefix(key)?.strip_prefix('='))
    }
}

/// The names under which the snapshots of one StatefulSet are stored.
#[derive(Clone, Debug)]
pub struct Hosts {
    /// `NAMESPACE/SET`, the host of regular backups.
    pub backups: String,
    /// The host of the backups that a restore makes before it replaces data.
    pub replaced: String,
    /// The host of notes.
    pub notes: String,
}

impl Hosts {
    /// The hosts for `NAMESPACE/SET`.
    #[must_use]
    pub fn of(set: &str) -> Self {
        Self { backups: set.to_owned(), replaced: format!("{set}:replaced"), notes: format!("{set}:notes") }
    }

    /// All three.
    #[must_use]
    pub fn all(&self) -> [&str; 3] {
        [&self.backups, &self.replaced, &self.notes]
    }
}

/// A stored dump.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Backup {
    /// The ID of its snapshot.
    pub id: String,
    /// The ID that its snapshot had before `restic tag`, `restic rewrite` or `restic copy`, each of which gives it a new one.
    pub earlier_id: Option<String>,
    /// The ID of its tree.
    pub tree: String,
    /// Its time, size and origin.
    pub data: Fingerprint,
    /// The name of the cluster in which it was made, if the schedule had one.
    pub cluster: Option<String>,
    /// The UID of the StatefulSet from whose backups its data was restored.
    pub restored_from: Option<String>,
    /// Whether a restore has made it of the data that it replaced.
    pub is_of_replaced_data: bool,
    /// The ID of the note with its inventory and warnings. The backups of earlier releases have none.
    pub description: Option<String>,
    /// Whether data seemed to be lost when it was stored.
    pub was_suspect: bool,
    /// Whether its dump has said that it lacks rows.
    pub lacks_rows: bool,
    /// Whether a proof has restored it.
    pub is_proven: bool,
    /// Whether it cannot be read, or has not been [shown to be whole](super::damage).
    pub is_damaged: bool,
    /// The IDs of all its notes, which are deleted with it.
    pub notes: Vec<String>,
}

impl Backup {
    /// The ID as restic shows it.
    #[must_use]
    pub fn short_id(&self) -> String {
        self.id.chars().take(8).collect()
    }

    /// Its cluster and installation, for people.
    #[must_use]
    pub fn origin(&self) -> String {
        let cluster = self.cluster.as_ref().map(|cluster| format!(" in {cluster}")).unwrap_or_default();
        format!("installation {}{cluster}", Fingerprint::short(&self.data.installation))
    }
}

impl Display for Backup {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "backup {} of {:.0} ({} bytes)", self.short_id(), self.data.time, self.data.bytes)
    }
}

/// What a note says about its backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Note {
    /// Its inventory and warnings.
    Description {
        /// Whether data seems to be lost.
        is_suspect: bool,
    },
    /// The inventory and warnings of a dump that has said that it lacks rows.
    DescriptionOfLoss,
    /// A proof has restored it.
    Proof,
}

impl Note {
    /// The tags of this note about a backup.
    #[must_use]
    pub fn tags(self, backup: &Backup) -> Vec<String> {
        let kind: &[&str] = match self {
            Self::Description { is_suspect: false } => &["note=description"],
            Self::Description { is_suspect: true } => &["note=description", "suspect=true"],
            Self::DescriptionOfLoss => &["note=description", "suspect=true", "lacks-rows=true"],
            Self::Proof => &["note=proof"],
        };
        kind.iter().map(|tag| (*tag).to_owned()).chain([format!("backup={}", backup.tree)]).collect()
    }
}

/// A text as it is stored in a tag. restic would split it at commas, and trim it.
#[must_use]
pub fn tag_value(text: &str) -> String {
    text.trim().chars().take(100).map(|c| if c == ',' || c.is_whitespace() || c.is_control() { '_' } else { c }).collect()
}

/// The tags of a new backup. Earlier releases find their backups by the first one.
#[must_use]
pub fn tags(data: &Fingerprint, cluster: Option<&str>, restored_from: Option<&str>) -> Vec<String> {
    let volumes = Some(Vec::from_iter(data.volumes.iter().map(String::as_str)).join("+")).filter(|volumes| !volumes.is_empty());
    let known = [
        ("identity", data.identity.clone()),
        ("volumes", volumes),
        ("cluster", cluster.map(tag_value)),
        ("restored-from", restored_from.map(tag_value)),
    ];
    let known = known.into_iter().filter_map(|(key, value)| Some(format!("{key}={}", value?)));
    [data.installation.clone()].into_iter().chain(known).collect()
}

/// The backups among these snapshots, oldest first.
#[must_use]
pub fn backups(snapshots: &[Snapshot], hosts: &Hosts) -> Vec<Backup> {
    let mut notes: BTreeMap<&str, Vec<&Snapshot>> = BTreeMap::new();
    for note in snapshots.iter().filter(|snapshot| snapshot.hostname == hosts.notes) {
        notes.entry(note.tag("backup").unwrap_or_default()).or_default().push(note);
    }
    let is_backup =
        |snapshot: &&Snapshot| [&hosts.backups, &hosts.replaced].contains(&&snapshot.hostname) && snapshot.paths == [DUMP_FILE];
    let read = |snapshot: &Snapshot| {
        let notes = notes.get(snapshot.tree.as_str()).map(Vec::as_slice).unwrap_or_default();
        let note = |kind| notes.iter().find(|note| note.tag("note") == Some(kind));
        Backup {
            id: snapshot.id.clone(),
            earlier_id: snapshot.original.clone(),
            tree: snapshot.tree.clone(),
            data: fingerprint(snapshot),
            cluster: snapshot.tag("cluster").map(str::to_owned),
            restored_from: snapshot.tag("restored-from").map(str::to_owned),
            is_of_replaced_data: snapshot.hostname == hosts.replaced,
            description: note("description").map(|note| note.id.clone()),
            was_suspect: notes.iter().any(|note| note.tag("suspect").is_some()),
            lacks_rows: notes.iter().any(|note| note.tag("lacks-rows").is_some()),
            is_proven: note("proof").is_some() && !snapshot.is_damaged,
            is_damaged: snapshot.is_damaged,
            notes: notes.iter().map(|note| note.id.clone()).collect(),
        }
    };
    let mut backups: Vec<Backup> = snapshots.iter().filter(is_backup).map(read).collect();
    backups.sort_by_key(|backup| backup.data.time);
    backups
}

fn fingerprint(snapshot: &Snapshot) -> Fingerprint {
    Fingerprint {
        time: snapshot.time,
        bytes: snapshot.summary.total_bytes_processed,
        installation: snapshot.tags.iter().find(|tag| !tag.contains('=')).cloned().unwrap_or_default(),
        identity: snapshot.tag("identity").map(str::to_owned),
        volumes: snapshot.tag("volumes").into_iter().flat_map(|all| all.split('+')).map(str::to_owned).collect(),
    }
}

/// The whole backups that were made in the usual way, which are the only ones that are compared, proven and deleted.
pub fn regular(backups: &[Backup]) -> impl DoubleEndedIterator<Item = &Backup> + Clone {
    backups.iter().filter(|backup| !backup.is_of_replaced_data && !backup.is_damaged)
}

/// The newest regular backup of an installation.
#[must_use]
pub fn newest<'b>(backups: &'b [Backup], installation: &str) -> Option<&'b Backup> {
    regular(backups).rfind(|backup| backup.data.installation == installation)
}

/// Backups for tests, from lines such as `3 a 100 proven`: the day of 2027, the installation, the bytes, and further facts.
#[cfg(test)]
pub(super) fn history(lines: &str) -> Vec<Backup> {
    let backup = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let value = |key: &str| words.iter().find_map(|word| word.strip_prefix(key));
        let hours = (words[0].parse::<f64>().unwrap() - 1.0) * 24.0;
        let start: Timestamp = "2027-01-01T03:00:00Z".parse().unwrap();
        Backup {
            id: format!("{}{}", words[1], words[0]),
            earlier_id: value("was=").map(str::to_owned),
            data: Fingerprint {
                time: start + jiff::SignedDuration::from_secs_f64(hours * 3600.0),
                bytes: words[2].parse().unwrap(),
                installation: words[1].to_owned(),
                identity: value("identity=").map(str::to_owned),
                volumes: value("volumes=").into_iter().flat_map(str::chars).map(String::from).collect(),
            },
            restored_from: value("from=").map(str::to_owned),
            is_of_replaced_data: words.contains(&"replaced"),
            description: (!words.contains(&"released")).then(String::new),
            was_suspect: words.contains(&"suspect"),
            lacks_rows: words.contains(&"lacking"),
            is_proven: words.contains(&"proven"),
            is_damaged: words.contains(&"damaged"),
            ..Backup::default()
        }
    };
    lines.split(';').filter(|line| !line.trim().is_empty()).map(backup).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn snapshot(id: &str, host: &str, path: &str, tags: &[String]) -> Snapshot {
        let (time, summary) = ("2027-01-01T04:00:00.5+01:00", json!({"total_bytes_processed": 7}));
        let fields = json!({"id": id, "tree": format!("tree-{id}"), "hostname": host, "paths": [path], "tags": tags, "time": time, "summary": summary});
        serde_json::from_value(fields).unwrap()
    }

    #[test]
    fn a_backup_is_read_as_it_was_stored_with_its_notes() {
        let hosts = Hosts::of("shop/db");
        let data = history("1 uid 7 identity=42 volumes=xy").remove(0).data;
        let dump = snapshot("1", "shop/db", DUMP_FILE, &tags(&data, Some("eu, west"), None));
        let plain = backups(std::slice::from_ref(&dump), &hosts).remove(0);
        assert_eq!(Fingerprint { time: data.time, ..plain.data.clone() }, data);
        assert_eq!(plain.to_string(), "backup 1 of 2027-01-01T03:00:00Z (7 bytes)");
        assert_eq!(
            (plain.origin().as_str(), plain.is_proven, &plain.description),
            ("installation uid in eu__west", false, &None)
        );

        let note = |id, note: Note| snapshot(id, &hosts.notes, NOTE_FILE, &note.tags(&plain));
        let others = [snapshot("4", "shop/other", DUMP_FILE, &[]), snapshot("5", "shop/db", "/etc", &[])];
        let replaced = snapshot("6", &hosts.replaced, DUMP_FILE, &tags(&data, None, None));
        let all =
            [&[note("2", Note::Description { is_suspect: true }), note("3", Note::Proof), dump, replaced][..], &others].concat();
        let [noted, replaced] = <[Backup; 2]>::try_from(backups(&all, &hosts)).unwrap();
        let notes = vec!["2".to_owned(), "3".to_owned()];
        assert_eq!(noted, Backup { description: Some("2".to_owned()), was_suspect: true, is_proven: true, notes, ..plain });
        assert!(replaced.is_of_replaced_data && replaced.notes.is_empty());
    }
}
