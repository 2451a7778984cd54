//! The members of a cluster that may have lost all its pods: who waits, who has data, and whose is the newest.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use guardian_ledger::Answer;
use guardian_ledger::names::RESTART;
use guardian_objects::names::INIT_HOOK;

use crate::driver::data_origin::may_have_member_data;
use crate::driver::position::in_words;
use crate::driver::scenario::OpenEpisode;
use crate::driver::view::View;
use crate::observed::{Container, Observed, Pod};

/// The pods that wait in their init containers, with the present run of it.
pub(super) fn waiting<'v>(view: &'v View<'_>) -> impl Iterator<Item = (u32, &'v Container)> {
    let waits = |(ordinal, pod): (u32, &'v Pod)| Some((ordinal, pod.init.as_ref().filter(|_| pod.takes_hooks(INIT_HOOK))?));
    view.observed.staying().filter_map(waits)
}

/// Whether a person has left out an ordinal (`guardian start --without`), because its pod cannot answer.
pub(super) fn is_left_out(view: &View<'_>, ordinal: u32) -> bool {
    view.ledger.restart.as_ref().is_some_and(|restart| restart.without.contains(&ordinal))
}

/// The ordinals with data whose pods are missing, or run without the guardian.
pub(crate) fn unseen(view: &View<'_>) -> impl Iterator<Item = u32> {
    let is_unseen = |ordinal: &u32| !view.observed.pods.contains_key(ordinal) && may_have_member_data(view, *ordinal);
    view.observed.set.ordinals.clone().filter(is_unseen)
}

/// The members that are removed by a scale-in while all pods are down. One of them may have the newest data.
pub(crate) fn scaled_in(view: &View<'_>) -> Vec<u32> {
    let has_position = view.policy.is_some_and(|policy| policy.hooks.position.is_some());
    let removed = view.observed.set.ordinals.end..view.ledger.replicas.unwrap_or_default();
    let is_member = |ordinal: &u32| {
        let answered = view.ledger.answered.get(ordinal);
        answered.is_some_and(|start| {
            start.volume.is_some() && !start.lacks_join() && !view.ledger.has_left(*ordinal, start.volume.as_deref())
        })
    };
    if has_position && !view.has_peer() { removed.filter(is_member).collect() } else { Vec::new() }
}

/// Those of them that have not come back, and are not left out.
pub(crate) fn unheard(view: &View<'_>) -> BTreeSet<u32> {
    let before = view.ledger.restart.iter().flat_map(|restart| restart.scaled_in.iter().copied());
    let all = before.chain(scaled_in(view));
    all.filter(|ordinal| !view.observed.set.ordinals.contains(ordinal) && !is_left_out(view, *ordinal)).collect()
}

/// The members with data, while none of them is ready.
#[derive(Default)]
pub(super) struct Members<'v> {
    /// Those that have answered.
    answers: Vec<(u32, &'v Answer)>,
    /// Those that wait and can be asked.
    pub(super) unasked: BTreeSet<u32>,
    /// The others, with what keeps them from answering.
    missing: Vec<(u32, String)>,
    /// Who was chosen, and has not become ready yet.
    seed: Option<String>,
}

impl<'v> Members<'v> {
    pub(super) fn of(view: &'v View<'_>, open: &[OpenEpisode<'_>]) -> Self {
        let mut members = Self::default();
        view.observed.set.ordinals.clone().for_each(|ordinal| members.add(view, open, ordinal));
        let why = || "was removed by a scale-in while no pod ran: scale out again to ask it".to_owned();
        members.missing.extend(unheard(view).into_iter().map(|ordinal| (ordinal, why())));
        members
    }

    fn add(&mut self, view: &'v View<'_>, open: &[OpenEpisode<'_>], ordinal: u32) {
        let restart = view.ledger.restart.as_ref();
        let run = waiting(view).find(|(other, _)| *other == ordinal).map(|(_, run)| run);
        let current = open.iter().find(|current| current.ordinal == ordinal);
        let seed = restart.and_then(|restart| restart.seed.as_ref()).filter(|seed| seed.ordinal == ordinal);
        let is_on_its_way = match run {
            Some(run) => seed.is_some_and(|seed| seed.container_id == run.id),
            None => {
                seed.is_some() && view.observed.pods.get(&ordinal).is_some_and(|pod| pod.init.is_none() && !pod.terminating())
            }
        };
        let answer = restart.and_then(|restart| restart.answers.get(&ordinal));
        let answer = answer.filter(|answer| run.is_some_and(|run| run.id == answer.container_id));
        let does = |current: &OpenEpisode<'_>| match current.episode.attempts {
            0 | 1 if current.run().is_some() => format!("runs {}", current.episode.hook),
            _ => format!("{} fails, see `guardian history`", current.episode.hook),
        };
        match (current, answer) {
            (Some(current), _) if current.episode.hook == RESTART => {
                self.seed = Some(format!("{} {}", current.episode.pod, does(current)));
            }
            _ if is_left_out(view, ordinal) => {}
            _ if is_on_its_way => self.seed = Some(format!("{}-{ordinal} starts", view.observed.set.name)),
            _ if !may_have_member_data(view, ordinal) => {}
            (Some(current), _) => self.missing.push((ordinal, does(current))),
            (None, Some(answer)) => self.answers.push((ordinal, answer)),
            (None, None) if run.is_some() => drop(self.unasked.insert(ordinal)),
            (None, None) => self.missing.push((ordinal, absence(view, ordinal))),
        }
    }

    /// Whether no other member has data that this one lacks.
    fn is_newest(&self, answer: &Answer) -> bool {
        let mut others = self.answers.iter().filter_map(|(_, other)| other.position.as_ref());
        others.all(|other| answer.position.as_ref().is_some_and(|own| own.includes(other)))
    }

    /// Who starts the cluster, and why: one of those with the newest data. `None` while some are still being asked, or a sentence that says what is missing.
    pub(super) fn choose(&self, view: &View<'_>) -> Result<Option<(u32, &'v Answer, String)>, String> {
        let set = &view.observed.set.name;
        let said = |(ordinal, answer): &(u32, &Answer)| format!("{set}-{ordinal} says `{}`", in_words(answer.position.as_ref()));
        let said: Vec<String> = self.answers.iter().map(said).collect();
        if let Some(seed) = &self.seed {
            return Err(format!(
                "the whole cluster restarts: {seed}, because its data is the newest; the others follow when it is ready"
            ));
        }
        if !self.unasked.is_empty() {
            return Ok(None);
        }
        let without = |ordinals: &[u32]| {
            let pods: Vec<String> = ordinals.iter().map(|ordinal| format!("{set}-{ordinal}")).collect();
            format!("`guardian start -n {} {set} --without {}`", view.observed.namespace, pods.join(" "))
        };
        if !self.missing.is_empty() {
            let why: Vec<String> = self.missing.iter().map(|(ordinal, why)| format!("{set}-{ordinal} ({why})")).collect();
            let missing: Vec<u32> = self.missing.iter().map(|(ordinal, _)| *ordinal).collect();
            let said = if said.is_empty() { String::new() } else { format!("; {}", said.join(", ")) };
            // A pod has to be left that can start it.
            let then = if self.answers.is_empty() {
                String::new()
            } else {
                format!(
                    ". If they cannot come back, {} starts the cluster without them, and loses any writes that only they have",
                    without(&missing)
                )
            };
            return Err(format!(
                "the whole cluster restarts, and no pod starts until each member has reported its replication position. \
                 Missing: {}{then}{said}",
                why.join(", ")
            ));
        }
        let newest: Vec<_> = self.answers.iter().copied().filter(|(_, answer)| self.is_newest(answer)).collect();
        if newest.is_empty() && !self.answers.is_empty() {
            return Err(format!(
                "the whole cluster restarts, but its members have different histories: {}. Check the data, and exclude the \
                 members with the wrong history, for example with {}",
                said.join(", "),
                without(&self.answers.iter().map(|(ordinal, _)| *ordinal).take(1).collect::<Vec<_>>())
            ));
        }
        let restart = view.ledger.restart.as_ref();
        // The pod that was chosen before may be prepared for it.
        let rank =
            |(ordinal, _): &(u32, &Answer)| (restart.is_some_and(|restart| restart.chosen == Some(*ordinal)), Reverse(*ordinal));
        let Some((ordinal, answer)) = newest.into_iter().max_by_key(rank) else {
            if restart.is_none_or(|restart| restart.without.is_empty()) {
                return Ok(None); // a new cluster, whose pods prepare their first start
            }
            return Err(
                "the whole cluster restarts, but every member with data is left out: no pod can start the cluster".to_owned()
            );
        };
        let why = format!("all members may have been lost, and no other pod has newer data ({})", said.join(", "));
        Ok(Some((ordinal, answer, why)))
    }
}

/// Why an ordinal with data does not wait in its init container.
fn absence(view: &View<'_>, ordinal: u32) -> String {
    let Observed { set, pods, .. } = view.observed;
    match pods.get(&ordinal) {
        None if set.ordered => "has no pod before the first one is ready: podManagementPolicy is OrderedReady",
        None => "has no pod",
        Some(pod) if pod.terminating() => "is being deleted",
        Some(pod) if pod.node.as_ref().is_some_and(|node| node.silent_since.is_some()) => "is on a node that does not respond",
        Some(pod) if pod.init.is_some() => "has not begun to start",
        Some(_) => "does not run",
    }
    .to_owned()
}
