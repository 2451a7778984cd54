//! Removes the guardian's part from a template, and restarts the pods one at a time.

use guardian_admission::in_place;
use guardian_objects::names;
use guardian_restart::{first_restart, leaving};

use super::member::Member;
use super::template;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::removal::Removal;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found};

pub(super) async fn pods(member: &Member, accepts_outage: bool, report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    let set = &member.set;
    wait::follow(|_| (), async || begin(set).await).await?;
    let mut removal = Removal::new(set, member.policy.as_ref(), &member.primaries);
    removal.accepts_outage = accepts_outage;
    let advance = async || {
        let view = set.view().await?;
        if view.is_guarded() {
            let remedy = format!("if a GitOps tool has done that, commit the annotation {}: \"false\"", names::INJECT);
            return Err(format!("StatefulSet {} is guarded again: {remedy}", set.name()).into());
        }
        removal.step(&view).await
    };
    wait::follow(report, advance).await
}

/// Excludes a StatefulSet from all policies. If the guardian's part is in its template but has not reached a pod, the same patch takes
/// it back, because the webhook keeps such a pod running only while the StatefulSet has its mark.
pub(super) async fn exclude(set: &Set) -> Result<(), Failure> {
    let view = set.view().await?;
    if view.pods.values().any(|pod| leaving::returns_to(&view.set, pod)) {
        wait::follow(|_| (), async || begin(set).await).await?;
        let restart = format!("kubectl rollout restart -n {} statefulset {}", set.namespace, set.name());
        say!("Note: a restart of {} was pending, and is cancelled. If you need it, run `{restart}` afterwards.", set.name());
    }
    set.merge(&leaving::exclude(&set.reread().await?.object)).await.map(drop)
}

/// The webhook removes the guardian's part when the template changes. If it is down, this does so.
async fn begin(set: &Set) -> Result<Found<()>, Failure> {
    let set = set.reread().await?;
    let pods = set.view().await?.pods;
    let has_guarded_pod = pods.values().any(in_place::has_runner_volume);
    if guardian_admission::eject(&set.object).is_empty() {
        let is_settled = first_restart::unfinished(&set.object).is_some() || !has_guarded_pod;
        return Ok(Found::when(is_settled || set.merge_as_owner(&set.object, &leaving::resume(&set.object)).await?.is_some()));
    }
    let change = match pods.values().find(|pod| leaving::returns_to(&set.object, pod)) {
        Some(earlier) => leaving::take_back(&set.object, Some(earlier)),
        None => leaving::begin(&set.object, &now().to_string()),
    };
    let Some(changed) = set.merge_as_owner(&set.object, &change).await? else { return Ok(Found::when(false)) };
    template::restore_template(&set.cluster, &set.namespace, changed).await.map(Found::Done)
}
