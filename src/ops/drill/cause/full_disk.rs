//! Fills the volume of a member for a while.

use std::time::Duration;

use guardian_objects::{Claim, quantity};
use serde_json::json;
use tokio::time::sleep;

use super::{Cause, Stop};
use crate::plumbing::cluster::call;
use crate::plumbing::wait::{Found, Wait};

/// How long a volume stays full. A database with a reserve has to answer reads by then.
const FULL_FOR: Duration = Duration::from_secs(60);

/// Fills the first volume of these pods, and frees it again.
pub(super) async fn cause(cause: &Cause<'_>, ordinals: &[u32]) -> Result<(), Stop> {
    let (volume, folder) =
        data_volume(cause).ok_or_else(|| Stop::Skipped("the server mounts no volumeClaimTemplate".to_owned()))?;
    let pods: Vec<String> = ordinals.iter().map(|ordinal| cause.pod(*ordinal)).collect();
    let result = keep_full(cause, &pods, volume, folder).await;
    for pod in &pods {
        let free = async || {
            let freed = cause.members.disk(pod, &["free", folder], FULL_FOR).await;
            Ok(freed.map_or_else(|error| Found::Pending(error.to_string()), Found::Done))
        };
        if let Found::Pending(why) = Wait::within(cause.options.timeout).poll(|_| (), free).await? {
            return Err(Stop::Failed(format!("{pod} does not stay up on a full volume, so nobody can make room in it: {why}")));
        }
    }
    result
}

async fn keep_full(cause: &Cause<'_>, pods: &[String], volume: &str, folder: &str) -> Result<(), Stop> {
    let claims = cause.sandbox.api::<Claim>();
    for pod in pods {
        let stored = call("read a PersistentVolumeClaim", claims.get(&format!("{volume}-{pod}"))).await?;
        let claim = Claim::from_json(json!(stored));
        let kibibytes = quantity::parse_bytes(claim.capacity()).unwrap_or_default() / 1024;
        match cause.members.disk(pod, &["fill", folder, &kibibytes.to_string()], cause.options.timeout).await {
            Err(error) if error.is_unknown || !error.was_cut_off => {
                return Err(Stop::Skipped(format!("{pod} is not filled: {error}")));
            }
            _ => {}
        }
    }
    sleep(FULL_FOR).await;
    let Some(commands) = &cause.copy.commands else { return Ok(()) };
    let has_reserve = cause.view.is_guarded() && cause.copy.policy.reserve.is_some();
    match cause.members.numbers(commands).await.into_values().find_map(Result::err) {
        Some(why) if has_reserve => return Err(Stop::Failed(format!("it answers no reads on a full volume: {why}"))),
        Some(why) => say!("  it answers no reads on a full volume: {why}"),
        None => say!("  it answers reads on a full volume"),
    }
    Ok(())
}

/// The name of the server's first volume, and where it is mounted.
fn data_volume<'a>(cause: &Cause<'a>) -> Option<(&'a str, &'a str)> {
    let set = &cause.view.set;
    let server = set.pod_spec().find_container(&cause.copy.container)?;
    let mount_of = |template: &Claim| server.mounts().iter().find(|mount| mount.volume() == template.name());
    let mount = set.claim_templates().iter().find_map(mount_of)?;
    Some((mount.volume(), mount.path()))
}
