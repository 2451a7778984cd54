//! Gives the policy's container of a pod more of a resource in place, for a rule (`pods/resize`, KEP-1287).
//!
//! The new size is recorded first, so that a repeated request asks for the same. Requests grow in proportion to their limit, rounded down, and
//! stay equal to it if they were equal. So the QoS class of the pod, which must not change, stays the same. The kubelet applies the new size, or
//! reports that it cannot. It is never undone.

use std::collections::BTreeMap;

use guardian_ledger::{Resize, Verdict};
use guardian_objects::quantity;
use guardian_policy::{Growth, Resource, Stride};
use jiff::SignedDuration;

use crate::driver::effect::Effect;
use crate::driver::scenario::OpenEpisode;
use crate::driver::step::Step;
use crate::driver::view::{Next, View, later};
use crate::observed::resources::{Amounts, Resizing, Resources};
use crate::observed::{Node, Pod};

/// Name of this action, where other episodes name a hook.
pub(super) const NAME: &str = "resize";

/// How long the kubelet has to apply it, from the decision on. If there is room, this takes seconds. A deferred resize is retried whenever a pod
/// of the node ends or shrinks, which is too long to wait for while a container approaches its limit.
const WITHIN: SignedDuration = SignedDuration::from_mins(2);
/// Memory limits are multiples of this: the largest page size of the machines that Kubernetes runs on. The kernel rounds a limit down to whole pages.
const PAGE: u64 = 64 << 10;

/// The next size of a pod's container, or why it cannot be raised.
pub(super) fn plan(view: &View<'_>, pod: &Pod, growths: &BTreeMap<Resource, Growth>) -> Result<Resize, String> {
    let container = view.policy.and_then(|policy| policy.container.as_deref()).unwrap_or(&pod.first_container);
    let status = pod.containers.get(container).ok_or_else(|| format!("container {container} has never started"))?;
    if let Some(node) = lost(pod) {
        return Err(format!("node {} is not responding", node.name));
    }
    let mut asked = Resize { container: container.to_owned(), ..Resize::default() };
    let mut why = Vec::new();
    for (resource, growth) in growths {
        match raised(&status.resources, *resource, *growth) {
            Ok(Raised { from, to, request }) => {
                asked.from.insert(*resource, from);
                asked.limits.insert(*resource, to);
                asked.requests.extend(request.map(|request| (*resource, request)));
            }
            Err(reason) => why.push(reason),
        }
    }
    if asked.limits.is_empty() { Err(format!("resizing is not possible: {}", why.join("; "))) } else { Ok(asked) }
}

/// Why these resources of a newly started container cannot be raised, as sentences.
pub fn obstacles(resources: &Resources, growths: &BTreeMap<Resource, Growth>) -> Vec<String> {
    growths.iter().filter_map(|(of, growth)| raised(resources, *of, *growth).err()).collect()
}

/// One resource of a container.
struct Raised {
    /// The current limit.
    from: u64,
    /// The next limit.
    to: u64,
    /// The next request, if it has one.
    request: Option<u64>,
}

fn raised(resources: &Resources, of: Resource, growth: Growth) -> Result<Raised, String> {
    let name = of.as_str();
    let request = resources.requests.get(of);
    let limit = resources.limits.get(of).ok_or_else(|| format!("the container has no {name} limit"))?;
    if resources.restarts_for.contains(&of) {
        return Err(format!("its resizePolicy restarts the container when {name} changes"));
    }
    // A limit that was requested before and is not applied yet comes first.
    if let Some(given) = resources.given.get(of).filter(|given| *given < limit) {
        return Ok(Raised { from: given, to: limit, request });
    }
    let more = match growth.by {
        Stride::Percent(percent) => share(limit, u64::from(percent), 100),
        Stride::Absolute(amount) => amount,
    };
    let whole = |amount: u64| if of == Resource::Memory { amount - amount % PAGE } else { amount };
    let to = whole(limit.saturating_add(more.max(1)).min(growth.max));
    let at = quantity::text(limit, of);
    if to > limit {
        return Ok(Raised { from: limit, to, request: request.map(|request| in_proportion(request, limit, to)) });
    }
    Err(if limit >= whole(growth.max) {
        format!("the {name} limit is {at}, and its max is {}", quantity::text(growth.max, of))
    } else {
        format!("the {name} limit is {at}, and {} more is less than a page", quantity::text(more, of))
    })
}

/// A request that equals its limit stays equal to it.
fn in_proportion(request: u64, from: u64, to: u64) -> u64 {
    if request >= from { to } else { share(request, to, from) }
}

/// `amount * part / whole`, rounded down.
fn share(amount: u64, part: u64, whole: u64) -> u64 {
    let exact = u128::from(amount) * u128::from(part) / u128::from(whole.max(1));
    u64::try_from(exact).unwrap_or(u64::MAX)
}

/// Requests a resize, waits for it, or ends it.
pub(super) fn advance(current: &OpenEpisode<'_>, effect: Effect) -> Next {
    go_on(current).unwrap_or_else(|(verdict, message)| current.end(current.record(None, verdict, &message), effect))
}

/// What comes next; or as an error, how it ended and why.
fn go_on(current: &OpenEpisode<'_>) -> Result<Next, (Verdict, String)> {
    let (view, episode) = (current.view, current.episode);
    let failed = |why: String| Err((Verdict::Failed, why));
    let Some(asked) = &episode.resize else { return failed("the requested size is unknown".to_owned()) };
    let Some(pod) = current.pod().filter(|pod| !pod.terminating()) else {
        return Err((
            Verdict::Superseded,
            "the pod is being deleted, and the next one gets the resources in its template".to_owned(),
        ));
    };
    let resources = pod.containers.get(&asked.container).map(|status| &status.resources);
    let has = |amounts: fn(&Resources) -> &Amounts| {
        asked.limits.iter().all(|(of, amount)| resources.and_then(|all| amounts(all).get(*of)) == Some(*amount))
    };
    let what = words(asked);
    let end = later(episode.opened, WITHIN);
    let (is_late, seconds) = (view.now >= end, WITHIN.as_secs());
    if has(|all| &all.limits) {
        if has(|all| &all.given) {
            return Err((Verdict::Succeeded, format!("{what}, in place")));
        }
        return match &pod.resize {
            Some(Resizing::Infeasible(why)) => failed(format!("{what}: not possible on the node: Infeasible: {why}")),
            _ if !is_late => Ok(Next::Wait { until: end }),
            Some(Resizing::Deferred(why)) => failed(format!("{what}: no room on the node for {seconds} s: Deferred: {why}")),
            Some(Resizing::InProgress(why)) => {
                failed(format!("{what}: not finished by the kubelet after {seconds} s: InProgress: {why}"))
            }
            None => failed(format!("{what}: not applied by the kubelet within {seconds} s")),
        };
    }
    if is_changed(resources, asked) {
        return Err((Verdict::Superseded, format!("{what}: the limits were changed by somebody else in the meantime")));
    }
    if let Some(why) = view.observed.refused.get(current.id) {
        return failed(format!("{what}: rejected by the API server: {why}"));
    }
    if let Some(node) = lost(pod) {
        return failed(format!("{what}: node {} is not responding", node.name));
    }
    if is_late {
        return failed(format!("{what}: not accepted by the API server within {seconds} s"));
    }
    Ok(current.request(|episode_id, again| Step::Resize {
        episode_id,
        pod: pod.name.clone(),
        pod_uid: pod.uid.clone(),
        resize: Box::new(asked.clone()),
        again,
    }))
}

/// The pod's node, if it does not respond.
fn lost(pod: &Pod) -> Option<&Node> {
    pod.node.as_ref().filter(|node| node.silent_since.is_some())
}

/// Whether a limit is neither the previous nor the requested one.
fn is_changed(resources: Option<&Resources>, asked: &Resize) -> bool {
    asked.limits.iter().any(|(of, amount)| {
        let limit = resources.and_then(|all| all.limits.get(*of));
        limit != Some(*amount) && limit != asked.from.get(of).copied()
    })
}

fn words(asked: &Resize) -> String {
    let each = asked.limits.iter().map(|(of, to)| {
        let from = asked.from.get(of).map(|from| quantity::text(*from, *of)).unwrap_or_default();
        format!("{} of container {} from {from} to {}", of.as_str(), asked.container, quantity::text(*to, *of))
    });
    each.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests;
