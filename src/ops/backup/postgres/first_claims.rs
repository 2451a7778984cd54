//! The PVCs of the first pod, in the restore of a whole StatefulSet. They keep their names, because the database will use them. So with
//! `--of`, a StorageClass can give them the folders of a database that still runs.

use guardian_backup::copy::first_look::FirstLook;
use guardian_backup::copy::{ClaimsIn, possible_claims};
use guardian_objects::{Claim, named};
use jiff::Timestamp;
use serde_json::json;

use super::pod::ReplayPod;
use super::source::Source;
use crate::plumbing::copy::storage_classes;
use crate::plumbing::failure::Failure;
use crate::plumbing::new_claims::NewClaims;
use crate::plumbing::set::Set;

const REMEDY: &str = "Scale this StatefulSet to 0, and keep its PVCs and its namespace. Restore into another one whose `storageClassName` \
    gives each PVC its own folder, or beside it with --to NAME";

/// The PVCs may have the files of another database, so the StatefulSet must not start on them.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct NotSeenEmpty(pub(super) String);

/// The namespace and the name of the StatefulSet whose archive is restored, if that is another one.
pub(super) fn other_original(source: Source<'_>) -> Option<(&str, &str)> {
    source.of?.split_once('/').filter(|original| *original != (source.namespace, source.set))
}

/// Fails if the PVCs of `set` would get the folders of the original, as far as that exists and the caller may read it.
pub(super) async fn refuse_shared_folder(source: Source<'_>, set: &Set) -> Result<(), Failure> {
    let Source { cluster, namespace, .. } = source;
    let Some((home, original)) = other_original(source) else { return Ok(()) };
    let Ok((original, stored)) = tokio::try_join!(cluster.set(home, original), cluster.claims(home)) else { return Ok(()) };
    let claims = &possible_claims([&*set.object], &[]);
    let mut originals = possible_claims([&*original], &stored);
    // A restore is also the way to move to another share, whose class may have the same pattern.
    originals.retain(|original| claims.iter().any(|claim| claim.class() == original.class()));
    match storage_classes(cluster)
        .await
        .shared_folder(ClaimsIn { namespace, claims }, ClaimsIn { namespace: home, claims: &originals })
    {
        Some(why) => Err(NotSeenEmpty(format!("{why}. {REMEDY}")).into()),
        None => Ok(()),
    }
}

/// Creates the missing PVCs, and fails unless those are empty that are new `since` the restore has begun. The StatefulSet creates them, too.
pub(super) async fn create_empty(pod: &ReplayPod<'_>, mut claims: Vec<Claim>, since: Option<Timestamp>) -> Result<(), Failure> {
    let new = NewClaims { remedy: REMEDY, ..pod.new_claims() };
    let stored = new.cluster.claims(new.namespace).await?;
    claims.retain(|claim| named(&stored, claim.name()).is_none_or(|own| own.is_unchecked() || own.created() >= since));
    let look = FirstLook::with_one_pod(claims, pod.looking_pod());
    for claim in pod.within_quota(async || Box::pin(new.create(&look)).await).await? {
        new.release(&claim, json!({})).await?;
    }
    Ok(())
}
