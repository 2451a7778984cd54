//! Reads a stored dump before it is loaded, because `load` drops the present data before it has seen the end of its input.

use guardian_backup::contents::Defect;
use guardian_backup::inventory::Inventory;
use guardian_backup::stored::Backup;
use guardian_policy::Policy;
use guardian_policy::tasks::INVENTORY;

use super::load::Scope;
use super::restic::Restic;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;

/// A dump without any database is smaller than this. A larger one is read twice only if it replaces data. In an empty database, `load`
/// and the comparison with the inventory find what it lacks.
const SMALL: u64 = 64 << 20;

/// Fails if a backup is damaged, or lacks a database.
pub(super) async fn require_sound(
    restic: &Restic,
    policy: &Policy,
    backup: &Backup,
    inventory: &Inventory,
    scope: &Scope,
) -> Result<(), Failure> {
    if !scope.replaces && backup.data.bytes > SMALL {
        return Ok(());
    }
    let Some(contents) = Box::pin(restic.require_whole(backup)).await? else { return Ok(()) };
    // A user's own inventory may call other things a database than the dump does.
    let is_comparable = policy.newest_task(INVENTORY).is_some_and(|task| task.is_built_in_backup_task());
    let expected = if is_comparable { inventory } else { &Inventory::default() };
    let Err(defect) = contents.require_whole(expected, scope.database.as_deref()) else { return Ok(()) };
    let advice = match defect {
        Defect::Empty => {
            "An earlier guardian stored such dumps if the image lacked a program such as sed. If the database still has its data, \
             back it up now. Otherwise, choose another backup"
        }
        Defect::Lacks(_) => "Choose another backup, or restore each database that it has with --database",
        Defect::Truncated => "Choose another backup",
    };
    Err(printable(&format!("{backup} {defect}. {advice}")).into())
}
