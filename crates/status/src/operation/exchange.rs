//! A restore or a migration that replaces the data, until a person has deleted the files that it has set aside.

use std::collections::BTreeMap;

use guardian_ledger::{Exchange, ExchangeStage};
use guardian_policy::reason;

use super::{Operation, Phase};
use crate::set::SetSummary;

impl SetSummary {
    pub(super) fn exchange(&self) -> Option<Operation> {
        let all = &self.ledger()?.state.exchanges;
        let last = all.last()?;
        let phase = match last.stage {
            ExchangeStage::Done => Phase::Done,
            ExchangeStage::Awaiting | ExchangeStage::Swapped => Phase::Held,
            ExchangeStage::Filling if last.failure.is_some() => Phase::Stopped,
            _ => Phase::Going,
        };
        let has_primary = last.side(last.side_on_volumes()).primary() == self.name();
        let is_down = last.is_open() && (has_primary || last.parks()) && self.pods.iter().all(|pod| !pod.ready);
        let down = is_down.then(|| "the database is down".to_owned());
        let which = if all.len() > 1 { "`discard` deletes the files of each of these. As for the last one, " } else { "" };
        Some(Operation {
            name: last.kind().noun(),
            reason: reason::WaitReason::ReplacingData.as_str(),
            phase,
            since: Some(last.since),
            says: Vec::from_iter(down.into_iter().chain(all.iter().map(Exchange::progress))).join("; "),
            then: format!("{which}{}", last.advice(&self.namespace.name)),
            pods: BTreeMap::new(),
        })
    }
}
