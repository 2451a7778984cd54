//! Looks, after each backup, for what could keep it from bringing the database back.

use std::os::unix::fs::MetadataExt as _;
use std::{env, fs};

use guardian_backup::exchange::{DumpRestore, Server};
use guardian_backup::jobs::{NODE_VARIABLE, REPOSITORY_FOLDER};
use guardian_backup::risks;
use guardian_backup::stored::Backup;

use super::restic;
use crate::ops::new::stored;
use crate::plumbing::emptied::container;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::runner::Runner;

/// A sentence for each risk. `backups` are those of the database.
pub(super) async fn find(runner: &Runner, backups: &[Backup]) -> Result<Vec<String>, Failure> {
    let set = &runner.set;
    let mut found = Vec::from_iter(restic::source().and_then(|_| risks::second_cluster(backups, set.uid(), now())));
    if let Some(node) = node_with_repository() {
        found.extend(risks::shared_disk(&set.ledger().await?.state.capacity, &node));
    }
    if runner.policy.restores_if_empty() {
        found.extend(risks::ambiguous_backups(backups));
        found.extend(obstacle_to_restore(runner).await?.map(|why| format!("`restoreIfEmpty` cannot restore it, because {why}.")));
    }
    Ok(found)
}

/// Why the files of this database could not be set aside, as a clause.
async fn obstacle_to_restore(Runner { set, policy, .. }: &Runner) -> Result<Option<String>, Failure> {
    let objects = stored::objects(&set.cluster, &set.namespace).await?;
    let server = Server::of(&set.object, container(set, policy, None));
    Ok(DumpRestore { server, policy, around: &Vec::from_iter(&objects), of: "", backup: "" }.obstacle())
}

/// The name of this Job's node, if the repository is on the disk that also has the Job's emptyDir.
fn node_with_repository() -> Option<String> {
    let device = |path| fs::metadata(path).ok().map(|metadata| metadata.dev());
    env::var(NODE_VARIABLE).ok().filter(|_| device(REPOSITORY_FOLDER) == device("/tmp"))
}
