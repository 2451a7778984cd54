//! What the ledger of each StatefulSet learns from an exchange.

use std::collections::BTreeMap;

use guardian_objects::{Claim, StatefulSet};

use crate::{Adopted, Exchange, ExchangeStage, Fingerprint, KnownData, SetLayout, SideName, State};

impl State {
    /// The newest exchange, whether it has ended or not.
    #[must_use]
    pub fn exchange(&self) -> Option<&Exchange> {
        self.exchanges.last()
    }

    /// The exchange that has not ended.
    #[must_use]
    pub fn open_exchange(&self) -> Option<&Exchange> {
        self.exchange().filter(|exchange| exchange.is_open())
    }

    /// Stores the next version of an exchange. When that opens the database, the ledger forgets what it knew about the former data.
    /// `set` is the StatefulSet of this ledger, if it exists.
    ///
    /// # Errors
    /// If another command has written the exchange meanwhile, or has begun another one.
    pub fn store_exchange(&mut self, next: &Exchange, set: Option<&StatefulSet>, claims: &[Claim]) -> Result<(), String> {
        let stored = self.exchanges.iter().position(|stored| stored.id == next.id);
        let before = stored.and_then(|at| self.exchanges.get(at));
        // A command whose write has failed without an answer repeats it.
        if before
            .is_some_and(|before| before.version > next.version || before.version == next.version && before.driver != next.driver)
        {
            return Err("another command has taken over".to_owned());
        }
        if before.is_none() && self.open_exchange().is_some() {
            return Err("another migration or restore has not ended: `guardian status` shows it".to_owned());
        }
        let opens = next.stage == ExchangeStage::Opening && before.is_none_or(|before| before.stage != next.stage);
        match stored.and_then(|at| self.exchanges.get_mut(at)) {
            Some(stored) => stored.clone_from(next),
            None => self.exchanges.push(next.clone()),
        }
        if opens
            && let Some(set) = set
            && let Some(layout) = next.side(next.target).layout_of(set.name())
        {
            let mut volumes = histories(next, set, layout, claims);
            if next.target == SideName::Old && self.content.empty.is_some() {
                // The restore of an empty database has failed, so its pods have to wait again.
                volumes.values_mut().for_each(|history| *history = Adopted::New);
            }
            self.begin_on_other_data(next, set.uid(), volumes);
        }
        Ok(())
    }

    /// Keeps what is about the StatefulSet and its backups, and forgets what is about its members.
    fn begin_on_other_data(&mut self, exchange: &Exchange, set_uid: &str, volumes: BTreeMap<String, Adopted>) {
        // Only restored data ends a doubt. A copy of doubtful data is doubtful too, and so are the old files after an undo.
        let is_restored = !exchange.kind().copies_old_data() && exchange.target == SideName::New;
        let keeps_doubt = self.doubts_data() && !is_restored;
        let Self {
            exchanges,
            backups,
            announced,
            backup_secret,
            declared,
            requests,
            ticks,
            restorable,
            mut content,
            protects_namespace,
            expansions,
            snapshot,
            data,
            rest,
            ..
        } = std::mem::take(self);
        let identity = exchange.side(exchange.target).identity.clone();
        let accepted = Fingerprint {
            time: exchange.since,
            installation: set_uid.to_owned(),
            identity: identity.clone(),
            ..Fingerprint::default()
        };
        if exchange.opened.is_some() && !keeps_doubt {
            content.accepted = Some(accepted);
            content.suspicion = None;
            content.incomplete = None;
        }
        if is_restored {
            content.restored_from.clone_from(&exchange.restored_from);
            content.empty = None;
        }
        let data = if keeps_doubt && data.loss.is_some() {
            data
        } else {
            KnownData {
                identity,
                remembered: data.remembered,
                has_only_replicas: data.has_only_replicas,
                rest: data.rest,
                ..KnownData::default()
            }
        };
        let new = Self { bootstrapped: true, volumes, data, ..Self::new(set_uid) };
        *self = Self {
            exchanges,
            backups,
            announced,
            backup_secret,
            declared,
            requests,
            ticks,
            restorable,
            content,
            protects_namespace,
            expansions,
            snapshot,
            rest,
            ..new
        };
    }

    /// Whether an exchange explains why the StatefulSet `successor` does not use the PVCs of this ledger, which is that of `own`.
    pub fn is_exchanged_for(&self, own: &str, successor: &str) -> bool {
        self.exchanges.iter().any(|exchange| {
            let present = exchange.side(exchange.side_on_volumes());
            let has_moved = present.layout_of(successor).is_some() && present.layout_of(own).is_none();
            has_moved || exchange.is_open() && exchange.sets().contains(successor)
        })
    }
}

/// Which PVCs of a StatefulSet have data after the swap, by UID. Of the new side, only the primary's first pod has any.
fn histories(exchange: &Exchange, set: &StatefulSet, layout: &SetLayout, claims: &[Claim]) -> BTreeMap<String, Adopted> {
    let has_data = |ordinal: u32| match exchange.target {
        SideName::New => layout.name == exchange.new.primary() && ordinal == layout.ordinals.start,
        SideName::Old => layout.ordinals.contains(&ordinal),
    };
    let history = |claim: &Claim| {
        let of_template =
            |template: &Claim| guardian_objects::ordinal(&format!("{}-{}", template.name(), layout.name), claim.name());
        let ordinal = set.claim_templates().iter().find_map(of_template)?;
        let is_member = has_data(ordinal) && !exchange.emptied_claims.contains(claim.name());
        Some((claim.uid().to_owned(), if is_member { Adopted::Member } else { Adopted::New }))
    };
    claims.iter().filter_map(history).collect()
}
