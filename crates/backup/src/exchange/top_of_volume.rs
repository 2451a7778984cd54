//! Servers that keep their files at the top of a volume. The files that are set aside then lie within their data directory.

use guardian_objects::{Object, StatefulSet};
use guardian_policy::Logic;
use guardian_recognition::{Arrangement, recognise};

use super::disk::FOLDER;
use super::swap::VolumeFiles;

/// The servers that leave a hidden folder in their data directory alone.
const TOLERANT: [Logic; 3] = [Logic::MySql, Logic::MongoDb, Logic::Redis];

/// Fails if the server of this StatefulSet would copy or delete the files that are set aside in its data directory.
///
/// # Errors
/// With the reason, as a clause.
pub fn refuse_files_at_top(set: &StatefulSet, around: &[&Object]) -> Result<(), String> {
    let at_top = "the server keeps its files at the top of its volume";
    let danger = match recognise(set, around) {
        Ok(found) if found.database.has(Logic::Galera) => "a state transfer of Galera would delete the old files there",
        Ok(found) if found.database.has(Logic::MySql) && uses_clone(&found) => "a clone of MySQL may delete the old files there",
        Ok(found) if TOLERANT.iter().any(|logic| found.database.has(*logic)) => return Ok(()),
        _ => "the old files cannot be kept beside them",
    };
    Err(format!("{at_top}, and {danger}"))
}

fn uses_clone(found: &guardian_recognition::Recognised<'_>) -> bool {
    matches!(found.arrangement, Arrangement::Chart(_))
        || ["clone instance", "group_replication_"].iter().any(|it| found.settings.says(it))
}

/// What MariaDB makes of the folder with the old files, if these volumes have its data directory at their top.
pub(super) fn note_about_listed_folder(volumes: &[VolumeFiles]) -> Option<String> {
    let is_of_mariadb = |volume: &VolumeFiles| volume.usage.data.iter().any(|entry| entry.name.starts_with("aria_log"));
    volumes.iter().any(is_of_mariadb).then(|| {
        format!(
            "Warning: until the old files are discarded, MariaDB lists their folder as the database #mysql50#{FOLDER}. The guardian's \
             backups leave it out, but your own mariadb-dump --all-databases and a full mariadb-upgrade fail on it. The server's option \
             --ignore-db-dirs={FOLDER} hides it."
        )
    })
}
