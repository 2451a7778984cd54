//! What the history says about lost writes after a failover. It states only what the answers of the replicas have shown.

use guardian_ledger::Failover;
use guardian_policy::{Loss, TakeOver};

use crate::driver::view::View;

/// Which writes the new primary has, as the end of a sentence about it and the lost primary.
pub(super) fn kept(view: &View<'_>, rules: TakeOver<'_>, failover: &Failover) -> String {
    let has_position = |ordinal: &u32| failover.answers.get(ordinal).is_some_and(|answer| answer.position.is_some());
    let replicas = view.observed.set.ordinals.clone().filter(|ordinal| *ordinal != failover.lost);
    let unheard: Vec<u32> = replicas.filter(|ordinal| !has_position(ordinal)).collect();
    let mut doubts = Vec::new();
    if unheard.len() >= rules.acks {
        doubts
            .extend(unheard.iter().map(|n| format!("{} has not reported its replication position", view.observed.pod_name(*n))));
    }
    doubts.extend(removed_members(view).map(|n| format!("{} was scaled in without a `leave` hook", view.observed.pod_name(n))));
    let kept = match rules.loss {
        Loss::None if doubts.is_empty() => "with every write that was replicated synchronously",
        Loss::Unreplicated if doubts.is_empty() => "without the writes that had not reached it. No replica reported newer data",
        _ if failover.running.is_empty() => "without the writes that had not reached it when the old primary stopped",
        Loss::Unbounded => "without proof that the old primary has stopped: any writes that it still accepts are lost",
        _ => "without the writes that had not reached it when the old primary was fenced",
    };
    if doubts.is_empty() {
        kept.to_owned()
    } else {
        format!("{kept}. Another replica may have had newer data: {}", doubts.join(", "))
    }
}

/// The members that a scale-in has removed without a successful `leave`. Each may have been the only replica with some writes.
pub(super) fn removed_members<'v>(view: &View<'v>) -> impl Iterator<Item = u32> + use<'v> {
    let (ordinals, ledger) = (&view.observed.set.ordinals, view.ledger);
    let removed = ledger.answered.iter().filter(|(ordinal, _)| !ordinals.contains(ordinal));
    removed.filter(|(ordinal, start)| !ledger.has_left(**ordinal, start.volume.as_deref())).map(|(ordinal, _)| *ordinal)
}
