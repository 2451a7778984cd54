//! The order in which StatefulSets are reconciled: round robin over the namespaces that have something due, and first come, first served
//! within a namespace, of which at most [`PER_NAMESPACE`] are reconciled at a time.
//!
//! A StatefulSet is queued once, however often it is named. So if `n` other namespaces have something due, the first StatefulSet of a
//! namespace starts after at most `n` others. With `MAX_PASSES` slots and reconciliations that take the time `t`, it waits `t` until a slot
//! is free, and `t * n / MAX_PASSES` more. The `k`th StatefulSet of the namespace waits `k` times as long.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use guardian_cluster::set_key::SetKey;
use tokio::time::Instant;

/// Concurrent reconciliations in one namespace: a quarter of `MAX_PASSES`. If another admission webhook delays every write to a namespace by
/// 10 s, this one waits, and not all others with it.
const PER_NAMESPACE: usize = 4;

/// The StatefulSets that are due now or later, and those that are being reconciled.
#[derive(Default)]
pub(super) struct Due {
    sets: BTreeMap<SetKey, Stage>,
    /// The namespaces in which something is due and may be reconciled, in the order of their turns.
    turns: VecDeque<String>,
    /// The StatefulSets that are due in each of them, and since when, in that order.
    waiting: BTreeMap<String, VecDeque<(SetKey, Instant)>>,
    /// How many StatefulSets are being reconciled in each namespace.
    under_way: BTreeMap<String, usize>,
    later: BTreeSet<(Instant, SetKey)>,
}

#[derive(Clone, Copy)]
enum Stage {
    Waits,
    /// `named`: when it became due again, if it did so during its reconciliation.
    UnderWay {
        named: Option<Instant>,
    },
    Later(Instant),
}

impl Due {
    /// Makes a StatefulSet due.
    pub(super) fn name(&mut self, set: SetKey, now: Instant) {
        match self.sets.get_mut(&set) {
            Some(Stage::Waits) => {}
            Some(Stage::UnderWay { named }) => drop(named.get_or_insert(now)),
            Some(Stage::Later(at)) => {
                let at = *at;
                self.later.remove(&(at, set.clone()));
                self.wait(set, now);
            }
            None => self.wait(set, now),
        }
    }

    /// The StatefulSets that are due now.
    pub(super) fn waiting(&self) -> impl Iterator<Item = &SetKey> {
        self.waiting.values().flatten().map(|(set, _)| set)
    }

    /// When the next of those that are due later becomes due.
    pub(super) fn first(&self) -> Option<Instant> {
        self.later.first().map(|(at, _)| *at)
    }

    /// The next StatefulSet to reconcile, and since when it has been due. It counts as being reconciled from now on.
    pub(super) fn next(&mut self, now: Instant) -> Option<(SetKey, Instant)> {
        while let Some((at, set)) = self.later.first().cloned().filter(|(at, _)| *at <= now) {
            self.later.remove(&(at, set.clone()));
            self.wait(set, at);
        }
        let namespace = self.turns.pop_front()?;
        let waiting = self.waiting.get_mut(&namespace)?;
        let (set, since) = waiting.pop_front()?;
        if waiting.is_empty() {
            self.waiting.remove(&namespace);
        }
        *self.under_way.entry(namespace.clone()).or_default() += 1;
        if self.waiting.contains_key(&namespace) && self.has_room(&namespace) {
            self.turns.push_back(namespace);
        }
        self.sets.insert(set.clone(), Stage::UnderWay { named: None });
        Some((set, since))
    }

    /// The reconciliation of a StatefulSet has ended. It is due again at `again`, or earlier if something names it, and at once if something
    /// has named it in the meantime.
    pub(super) fn ended(&mut self, set: SetKey, again: Option<Instant>) {
        self.leave(&set.namespace);
        match (self.sets.remove(&set), again) {
            (Some(Stage::UnderWay { named: Some(at) }), _) => self.wait(set, at),
            (_, Some(at)) => {
                self.sets.insert(set.clone(), Stage::Later(at));
                self.later.insert((at, set));
            }
            (_, None) => {}
        }
    }

    fn wait(&mut self, set: SetKey, since: Instant) {
        self.sets.insert(set.clone(), Stage::Waits);
        if !self.waiting.contains_key(&set.namespace) && self.has_room(&set.namespace) {
            self.turns.push_back(set.namespace.clone());
        }
        self.waiting.entry(set.namespace.clone()).or_default().push_back((set, since));
    }

    fn has_room(&self, namespace: &str) -> bool {
        self.under_way.get(namespace).is_none_or(|under_way| *under_way < PER_NAMESPACE)
    }

    /// Counts one reconciliation less. A namespace without room gets a turn again.
    fn leave(&mut self, namespace: &str) {
        let had_room = self.has_room(namespace);
        if let Some(under_way) = self.under_way.get_mut(namespace) {
            *under_way -= 1;
            if *under_way == 0 {
                self.under_way.remove(namespace);
            }
        }
        if !had_room && self.waiting.contains_key(namespace) {
            self.turns.push_back(namespace.to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn set(namespace: &str, n: usize) -> SetKey {
        SetKey { namespace: namespace.to_owned(), name: format!("set-{n}") }
    }

    /// Everything that is due, in order.
    fn drain(due: &mut Due, now: Instant) -> Vec<String> {
        let next = || {
            let (set, _) = due.next(now)?;
            due.ended(set.clone(), None);
            Some(format!("{}/{}", set.namespace, set.name))
        };
        std::iter::from_fn(next).collect()
    }

    #[test]
    fn a_set_of_another_namespace_has_its_turn_before_hundreds_that_were_due_before() {
        let (mut due, now) = (Due::default(), Instant::now());
        (0..500).for_each(|n| due.name(set("storm", n), now));
        due.name(set("aside", 0), now);
        due.name(set("third", 0), now);
        due.name(set("aside", 1), now);
        let order = drain(&mut due, now);
        let places = ["storm/set-0", "aside/set-0", "third/set-0", "storm/set-1", "aside/set-1", "storm/set-2", "storm/set-3"];
        assert_eq!(order[..7], places);
        assert_eq!(order.len(), 503, "each once");
    }

    #[test]
    fn a_namespace_that_keeps_naming_its_sets_gets_no_second_turn_before_the_others() {
        let (mut due, now) = (Due::default(), Instant::now());
        (0..3).for_each(|n| due.name(set("a", n), now));
        (0..2).for_each(|n| due.name(set("b", n), now));
        let mut order = Vec::new();
        for _ in 0..6 {
            let (next, _) = due.next(now).unwrap();
            order.push(next.namespace.clone());
            // Due again as soon as it is done.
            if next.namespace == "a" {
                due.name(next.clone(), now);
            }
            due.ended(next, None);
        }
        assert_eq!(order, ["a", "b", "a", "b", "a", "a"]);
    }

    #[test]
    fn a_namespace_whose_reconciliations_hang_leaves_room_for_the_others() {
        let (mut due, now) = (Due::default(), Instant::now());
        (0..20).for_each(|n| due.name(set("slow", n), now));
        let hanging: Vec<_> = std::iter::from_fn(|| due.next(now)).collect();
        assert_eq!(hanging.len(), PER_NAMESPACE);
        due.name(set("slow", 20), now);
        due.name(set("aside", 0), now);
        assert_eq!(drain(&mut due, now), ["aside/set-0"]);
        // As soon as one ends, the next one of the namespace has its turn, once.
        due.ended(set("slow", 0), None);
        assert_eq!(due.next(now), Some((set("slow", PER_NAMESPACE), now)));
        assert_eq!(due.next(now), None);
        hanging.into_iter().skip(1).for_each(|(set, _)| due.ended(set, None));
        assert_eq!(drain(&mut due, now).len(), 20 - PER_NAMESPACE, "each once");
        due.ended(set("slow", PER_NAMESPACE), None);
        assert!(due.sets.is_empty() && due.under_way.is_empty() && due.turns.is_empty() && due.waiting.is_empty());
    }

    #[test]
    fn a_set_that_is_named_while_it_waits_is_looked_at_once() {
        let (mut due, now) = (Due::default(), Instant::now());
        for n in [0, 1, 0, 0, 1] {
            due.name(set("a", n), now);
        }
        assert_eq!(drain(&mut due, now), ["a/set-0", "a/set-1"]);
    }

    #[test]
    fn a_set_that_is_named_during_its_pass_is_looked_at_once_more_and_only_when_that_has_ended() {
        let (mut due, now) = (Due::default(), Instant::now());
        due.name(set("a", 0), now);
        let (first, _) = due.next(now).unwrap();
        due.name(first.clone(), now + Duration::from_secs(1));
        due.name(first.clone(), now + Duration::from_secs(2));
        assert_eq!(due.next(now), None, "never two passes over one set");
        due.ended(first.clone(), Some(now + Duration::from_secs(60)));
        assert_eq!(
            due.next(now),
            Some((first.clone(), now + Duration::from_secs(1))),
            "it has been due since it was first named"
        );
        assert_eq!(due.first(), None, "the pass that was asked for by time is made by this one");
        due.ended(first, None);
        assert_eq!((due.next(now), due.sets.len()), (None, 0), "and nothing is kept of it");
    }

    #[test]
    fn what_is_to_be_looked_at_later_is_at_its_time_or_as_soon_as_something_names_it_and_then_not_again() {
        let (mut due, now) = (Due::default(), Instant::now());
        let at = |seconds| now + Duration::from_secs(seconds);
        for (n, seconds) in [(0, 30), (1, 10), (2, 20)] {
            due.name(set("a", n), now);
            let (named, _) = due.next(now).unwrap();
            due.ended(named, Some(at(seconds)));
        }
        assert_eq!((due.first(), due.next(at(9))), (Some(at(10)), None));
        due.name(set("a", 2), now);
        assert_eq!(drain(&mut due, at(9)), ["a/set-2"]);
        assert_eq!(due.next(at(25)), Some((set("a", 1), at(10))), "it has been due since its time");
        assert_eq!(drain(&mut due, at(60)), ["a/set-0"]);
        assert_eq!(due.first(), None);
    }
}
