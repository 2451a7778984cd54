//! The order in which pods are updated.

use guardian_policy::{Target, Update};

use super::health::works;
use crate::driver::view::View;
use crate::observed::Pod;
use crate::scenarios::restart;
use crate::upkeep::roles;

/// The pods that may be replaced now.
pub(super) fn due<'v>(view: &View<'v>) -> impl Iterator<Item = (u32, &'v Pod)> {
    // While the whole cluster restarts, only pods are replaced that cannot say how new their data is.
    let is_needed = |ordinal, pod: &Pod| {
        view.ledger.restart.is_some() && (restart::is_waiting(view, ordinal) || restart::is_let_in(view, ordinal) || pod.is_up())
    };
    view.observed.staying().filter(move |(ordinal, pod)| view.is_due(*ordinal, pod) && !is_needed(*ordinal, pod))
}

/// The pod that is replaced next. What does not work comes first: no user misses it, and it may be what the update repairs.
pub(super) fn first<'v>(view: &View<'v>, settings: &Update) -> Option<(u32, &'v Pod)> {
    due(view).min_by_key(|(ordinal, pod)| {
        let (works, is_last) = (works(view, *ordinal, pod), is_last(view, settings, *ordinal, pod));
        // Kubernetes may create a pod only once all before it are ready.
        let is_in_order = !works && view.observed.set.ordered;
        let is_last = is_last && !is_in_order;
        (works, !is_first(view, settings, *ordinal, pod), is_last, if is_in_order { *ordinal } else { u32::MAX - ordinal })
    })
}

/// Whether the policy wants this pod to be the first of an update, such as the primary for a setting that has to be lowered there before the others. Once a
/// pod works with the new template, none is: a role may have moved to the next pod, which would lose it again.
pub(super) fn is_first(view: &View<'_>, settings: &Update, ordinal: u32, pod: &Pod) -> bool {
    let latest = view.observed.set.revision.as_ref();
    let has_begun = || view.observed.staying().any(|(n, other)| Some(&other.revision) == latest && works(view, n, other));
    settings.first.as_ref().is_some_and(|first| is_named(first, ordinal, pod)) && !has_begun()
}

/// Whether the pod is updated after the others: the one that the policy names, or else the primary.
fn is_last(view: &View<'_>, settings: &Update, ordinal: u32, pod: &Pod) -> bool {
    match &settings.last {
        Some(last) => is_named(last, ordinal, pod),
        None => view.policy.and_then(|policy| roles::primary(view.observed, policy)) == Some(ordinal),
    }
}

fn is_named(target: &Target, ordinal: u32, pod: &Pod) -> bool {
    match target {
        Target::Ordinal(named) => ordinal == *named,
        Target::Role(role) => pod.role.as_deref() == Some(role),
        Target::Itself | Target::Any | Target::All => false,
    }
}
