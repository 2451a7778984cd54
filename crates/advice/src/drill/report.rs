//! The result of a drill: whether the policy has kept its promise in each incident.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use guardian_ledger::{Record, Verdict};

use super::writes::{Client, Mark, Pause};

/// The result of a drill.
#[derive(Debug, Default)]
pub struct Report {
    /// The namespace of the copy.
    pub namespace: String,
    /// The name of the StatefulSet.
    pub set: String,
    /// The name of its policy.
    pub policy: String,
    /// Whether the incidents were caused with the guardian.
    pub is_guarded: bool,
    /// Whether the policy has commands that write and list data.
    pub checks_data: bool,
    /// The seed of a random drill.
    pub seed: Option<u32>,
    /// One row for each preparation and incident.
    pub rows: Vec<Row>,
    /// How many of the rows precede the incidents, such as the start.
    pub preparations: usize,
    /// Whether the user has named the incidents.
    pub needs_every_incident: bool,
}

/// The result of one incident.
#[derive(Debug)]
pub struct Row {
    /// Its name, as `--incident` takes it.
    pub incident: String,
    /// The pods that it has hit.
    pub pods: Vec<String>,
    /// Whether it has passed.
    pub outcome: Outcome,
    /// For each client: its acknowledged writes, and its longest pause.
    pub clients: Vec<(Client, usize, Option<Pause>)>,
    /// The writes that it has lost.
    pub losses: Losses,
    /// The members that could not be compared with the writes.
    pub unchecked: Vec<String>,
    /// The time until the StatefulSet had recovered, if it has.
    pub recovered_after: Option<Duration>,
    /// What the guardian has recorded meanwhile.
    pub history: Vec<Record>,
    /// For a failure: lines of the status and of logs.
    pub details: Vec<String>,
}

/// Whether an incident has passed.
#[derive(Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The StatefulSet has recovered, and has lost nothing that the policy promises to keep.
    Passed,
    /// Why it has not passed.
    Failed(String),
    /// Why it was not caused.
    Skipped(String),
}

/// The acknowledged writes that an incident has lost.
#[derive(Debug, Default)]
pub struct Losses {
    /// The numbers that each member lacks.
    pub by_member: BTreeMap<String, BTreeSet<u64>>,
    /// Whether the policy allows this loss.
    is_allowed: bool,
}

impl Losses {
    /// Even a policy that `may_lose` writes must keep those that were `replicated` to every member before the incident.
    #[must_use]
    pub fn of(by_member: BTreeMap<String, BTreeSet<u64>>, replicated: &Mark, may_lose: bool) -> Self {
        let is_allowed = may_lose && !by_member.values().flatten().any(|number| replicated.contains(*number));
        Self { by_member, is_allowed }
    }

    /// How many writes at least one member lacks.
    #[must_use]
    pub fn count(&self) -> usize {
        self.by_member.values().flatten().collect::<BTreeSet<_>>().len()
    }

    /// The loss as a sentence.
    #[must_use]
    pub fn in_words(&self) -> String {
        let members: Vec<String> = self.by_member.iter().map(|(pod, numbers)| format!("{pod} lacks {}", numbers.len())).collect();
        format!("{} acknowledged writes are lost ({})", self.count(), members.join(", "))
    }
}

impl Row {
    /// A row that has passed so far.
    #[must_use]
    pub fn new(incident: String) -> Self {
        Self {
            incident,
            pods: Vec::new(),
            outcome: Outcome::Passed,
            clients: Vec::new(),
            losses: Losses::default(),
            unchecked: Vec::new(),
            recovered_after: None,
            history: Vec::new(),
            details: Vec::new(),
        }
    }

    /// Adds the losses. If the policy does not allow them, the incident has failed.
    pub fn judge(&mut self, losses: Losses) {
        if losses.count() > 0 && !losses.is_allowed {
            let also = if let Outcome::Failed(why) = &self.outcome { format!(", and {why}") } else { String::new() };
            self.outcome = Outcome::Failed(losses.in_words() + &also);
        }
        self.losses = losses;
    }

    /// Whether the incident was not caused.
    #[must_use]
    pub const fn is_skipped(&self) -> bool {
        matches!(self.outcome, Outcome::Skipped(_))
    }

    /// Whether clients have written during the incident.
    #[must_use]
    pub fn is_measured(&self) -> bool {
        !self.is_skipped() && !self.clients.is_empty()
    }

    /// The number of acknowledged writes.
    #[must_use]
    pub fn writes(&self) -> Option<usize> {
        self.is_measured().then(|| self.clients.iter().map(|(_, writes, _)| writes).sum())
    }

    /// Zero is reported only if every member was compared.
    #[must_use]
    pub fn lost(&self) -> Option<usize> {
        Some(self.losses.count()).filter(|count| *count > 0 || self.is_measured() && self.unchecked.is_empty())
    }

    /// The longest pause of any client.
    #[must_use]
    pub fn longest_pause(&self) -> Option<Duration> {
        self.clients.iter().filter_map(|(_, _, pause)| pause.map(|pause| pause.lasted)).max().filter(|_| self.is_measured())
    }

    /// The hooks that have run, in the order of their first run, and whether one of their attempts has failed.
    #[must_use]
    pub fn hooks(&self) -> Vec<(&str, bool)> {
        let mut hooks: Vec<(&str, bool)> = Vec::new();
        for record in &self.history {
            // An update records the return of each pod as `afterUpdate`, even if the policy has no such hook.
            let is_only_return = record.hook == "afterUpdate" && record.attempt.is_none();
            if is_only_return || matches!(record.verdict, Verdict::Skipped | Verdict::Noted) {
                continue;
            }
            let has_failed = matches!(record.verdict, Verdict::Failed | Verdict::Retrying);
            match hooks.iter_mut().find(|(hook, _)| *hook == record.hook) {
                Some((_, failed)) => *failed |= has_failed,
                None => hooks.push((&record.hook, has_failed)),
            }
        }
        hooks
    }
}

impl Report {
    /// Whether an incident has failed.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.rows.iter().any(|row| matches!(row.outcome, Outcome::Failed(_)))
    }

    /// Whether an incident that the user has named was skipped, or none has run at all.
    #[must_use]
    pub fn is_incomplete(&self) -> bool {
        let (preparations, incidents) = self.rows.split_at_checked(self.preparations).unwrap_or_default();
        let lacks_one = |rows: &[Row]| rows.iter().any(Row::is_skipped);
        lacks_one(preparations) || incidents.iter().all(Row::is_skipped) || self.needs_every_incident && lacks_one(incidents)
    }
}

#[cfg(test)]
mod tests {
    use super::super::writes::Writes;
    use super::*;

    /// A row that has lost a number, after the numbers 0 to 4 were on every member.
    fn judged(lost: u64, may_lose: bool) -> Outcome {
        let mut writes = Writes::new([Client::Write]);
        writes.read("2026-01-01T00:00:00Z ok 4");
        let mut row = Row::new("crash".to_owned());
        row.judge(Losses::of([("db-0".to_owned(), [lost].into())].into(), &writes.mark(), may_lose));
        row.outcome
    }

    #[test]
    fn a_drill_is_incomplete_if_it_skips_a_named_incident_or_all() {
        let row = |has_run| Row {
            outcome: if has_run { Outcome::Passed } else { Outcome::Skipped(String::new()) },
            ..Row::new(String::new())
        };
        for (rows, are_named, expected) in [
            ([true, true, true], true, false),
            ([true, true, false], true, true),
            ([true, true, false], false, false),
            ([true, false, false], false, true),
        ] {
            let report =
                Report { rows: rows.map(row).into(), preparations: 1, needs_every_incident: are_named, ..Report::default() };
            assert_eq!(report.is_incomplete(), expected, "{rows:?} {are_named}");
        }
    }

    #[test]
    fn asynchronous_replication_excuses_only_the_loss_of_new_writes() {
        let failed = || Outcome::Failed("1 acknowledged writes are lost (db-0 lacks 1)".to_owned());
        assert_eq!([judged(5, true), judged(4, true), judged(5, false)], [Outcome::Passed, failed(), failed()]);
    }

    #[test]
    fn no_loss_is_claimed_to_be_zero_unless_every_member_was_compared() {
        let measured = || Row { clients: vec![(Client::Write, 3, None)], ..Row::new("crash".to_owned()) };
        assert_eq!(measured().lost(), Some(0));
        assert_eq!(Row { unchecked: vec!["db-0".to_owned()], ..measured() }.lost(), None);
        assert_eq!(Row::new("crash".to_owned()).lost(), None);
    }
}
