//! Explores every order of a swap's steps on the volume of each pod, with kills, replaced volumes, `undo` and `discard`.

use std::collections::BTreeSet;

use guardian_ledger::SideName::{self, New, Old};
use guardian_ledger::{Exchange, ExchangeStage as Stage, Replay};

use super::{NAMES, NOW};
use crate::exchange::swap::{next_swap, renaming, require_old_files};
use crate::exchange::tests::migration;
use crate::exchange::undo::{discarding, is_about_to_leave_new_data, undone};
use crate::exchange::{DataMount, DiskUsage, Swap, VolumeFiles, VolumeStep, removal};

#[derive(Clone, Debug)]
struct Volume {
    /// What its file `state` says.
    state: Option<SideName>,
    /// Whose files are really in place.
    files: Option<SideName>,
    aside: BTreeSet<SideName>,
}

#[derive(Clone, Debug)]
struct World {
    exchange: Exchange,
    volumes: [Volume; 2],
    /// The steps that the running command has yet to take on each volume.
    pending: Option<[Vec<(VolumeStep, SideName)>; 2]>,
}

impl Volume {
    fn with(side: SideName) -> Self {
        Self { state: Some(side), files: Some(side), aside: BTreeSet::new() }
    }

    fn has(&self, side: SideName) -> bool {
        self.files == Some(side) || self.aside.contains(&side)
    }

    fn run(&mut self, (step, side): (VolumeStep, SideName)) {
        match step {
            VolumeStep::SetAside if self.state == Some(side) => {
                self.aside.extend(self.files.take());
                self.state = None;
            }
            VolumeStep::PutInPlace if self.state.is_none() => {
                self.files = self.aside.take(&side);
                self.state = Some(side);
            }
            VolumeStep::Remove => drop(self.aside.remove(&side)),
            VolumeStep::RemoveFolder => self.aside.clear(),
            _ => {}
        }
    }
}

impl World {
    fn found(&self, side: SideName, further_lines: &str) -> Vec<VolumeFiles> {
        let look = |(pod, volume): (&str, &Volume)| {
            let found = if volume.state == Some(side) || volume.aside.contains(&side) { "found" } else { "" };
            let usage = DiskUsage::parse(&format!("volume\n{found}\n{further_lines}")).remove(0);
            VolumeFiles { pod: pod.to_owned(), mount: DataMount { claim: format!("data-{pod}"), ..DataMount::default() }, usage }
        };
        NAMES.into_iter().zip(&self.volumes).map(look).collect()
    }

    /// Another command, which knows only this record.
    fn recorded(&self, exchange: Exchange) -> Self {
        Self { exchange, volumes: self.volumes.clone(), pending: None }
    }

    fn running(&self, exchange: Exchange, steps: &[(VolumeStep, SideName)]) -> Self {
        Self { pending: Some([steps.to_vec(), steps.to_vec()]), ..self.recorded(exchange) }
    }

    fn command(&self) -> Vec<Self> {
        let exchange = &self.exchange;
        let step_on = |index: usize| {
            let mut next = self.clone();
            let steps = next.pending.as_mut().map(|pending| &mut pending[index]).filter(|steps| !steps.is_empty())?;
            next.volumes[index].run(steps.remove(0));
            Some(next)
        };
        match (&self.pending, next_swap(exchange)) {
            (Some(pending), _) if pending.iter().any(|steps| !steps.is_empty()) => (0..2).filter_map(step_on).collect(),
            _ if !exchange.is_open() => Vec::new(),
            (None, Swap::Rename(steps)) => {
                let renaming = renaming(exchange, &self.found(exchange.target, ""));
                vec![self.running(renaming.unwrap_or_else(|why| panic!("the database is down, and {why}: {self:#?}")), &steps)]
            }
            _ => {
                let opened = exchange.opened.or((exchange.target == New).then_some(NOW));
                vec![self.recorded(Exchange { opened, ..exchange.at(Stage::Done, NOW) })]
            }
        }
    }

    fn undo(&self) -> Option<Self> {
        let undone = undone(&self.exchange, NOW).ok()?;
        let is_refused = is_about_to_leave_new_data(&undone) && require_old_files(&undone, &self.found(Old, "")).is_err();
        (!is_refused).then(|| self.recorded(undone.at(Stage::Swapping, NOW)))
    }

    /// What can happen while the database serves.
    fn in_service(&self) -> Vec<Self> {
        let Some(side) = self.exchange.opened.map(|_| self.exchange.target).filter(|_| !self.exchange.is_open()) else {
            return Vec::new();
        };
        assert!(
            discarding(&self.exchange, &self.found(side.other(), "aside 1 0 data")).is_err(),
            "a deletion that fails closes the way back"
        );
        let discarded = self.running(discarding(&self.exchange, &self.found(side.other(), "")).unwrap(), &removal(side.other()));
        let replaced = (0..2).map(|index| {
            let mut next = self.clone();
            next.volumes[index] = Volume::with(side);
            next
        });
        replaced.chain([discarded]).collect()
    }

    fn check(&self, primary: usize) {
        let exchange = &self.exchange;
        if exchange.is_open() {
            assert!(self.volumes[primary].has(Old), "the old primary's files are gone: {self:#?}");
        } else if exchange.target == New {
            assert!(self.volumes[0].files == Some(New) && self.volumes[1].files != Some(Old), "{self:#?}");
            let is_whole = self.volumes.iter().all(|volume| volume.has(Old)) && !exchange.is_discarded;
            assert!(!is_whole || self.undo().is_some(), "the way back is closed: {self:#?}");
        } else {
            for (index, volume) in self.volumes.iter().enumerate() {
                let is_known_as_empty = index != primary && exchange.emptied_claims.contains(&format!("data-db-{index}"));
                assert!(volume.files == Some(Old) || is_known_as_empty, "an empty volume counts as a member: {self:#?}");
            }
        }
    }
}

#[test]
fn no_order_of_kills_replacements_undo_and_discard_loses_the_files_that_the_database_needs() {
    let restore = Some(Replay::default());
    for (replay, primary, is_known) in [(None, 0, true), (None, 0, false), (restore.clone(), 1, true), (restore, 1, false)] {
        let old_primary = is_known.then(|| NAMES[primary].to_owned());
        let exchange = Exchange { replay, old_primary, fills: 1, ..migration("db").at(Stage::Swapping, NOW) };
        let volumes = [Volume { aside: [New].into(), ..Volume::with(Old) }, Volume::with(Old)];
        let mut open = vec![World { exchange, volumes, pending: None }];
        let mut seen = BTreeSet::new();
        let mut has_emptied_replica = false;
        while let Some(world) = open.pop() {
            world.check(primary);
            has_emptied_replica |= !world.exchange.emptied_claims.is_empty();
            let killed = world.recorded(world.exchange.clone());
            let next = world.command().into_iter().chain(world.undo()).chain(world.in_service()).chain([killed]);
            open.extend(next.filter(|next| seen.insert(format!("{next:?}"))));
        }
        assert_eq!(has_emptied_replica, primary == 0, "only a replaced replica leaves the way back open");
    }
}
