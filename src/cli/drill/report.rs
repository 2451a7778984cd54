//! The report of a drill, as a table and as a document.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::time::Duration;

use guardian_core::ledger::{Record, Verdict};
use serde_json::{Value, json};

use super::super::history;
use super::super::table::{self, or_dash};
use super::copy::Copy;
use super::writes::{Client, Mark, Pause};
use crate::ops::messages::printable;

/// The most lost numbers that a document lists for one member.
const LISTED: usize = 100;

pub(super) struct Report {
    namespace: String,
    set: String,
    policy: String,
    is_guarded: bool,
    checks_data: bool,
    pub(super) seed: Option<u32>,
    pub(super) rows: Vec<Row>,
    /// How many of the rows precede the incidents, such as the start.
    pub(super) preparations: usize,
    /// Whether the user has named the incidents.
    pub(super) needs_every_incident: bool,
}

/// The result of one incident.
pub(super) struct Row {
    pub(super) incident: String,
    /// The pods that it has hit.
    pub(super) pods: Vec<String>,
    pub(super) outcome: Outcome,
    /// For each client: its acknowledged writes, and its longest pause.
    pub(super) clients: Vec<(Client, usize, Option<Pause>)>,
    pub(super) losses: Losses,
    /// The members that could not be compared with the writes.
    pub(super) unchecked: Vec<String>,
    pub(super) whole_after: Option<Duration>,
    /// What the guardian has recorded meanwhile.
    pub(super) history: Vec<Record>,
    /// For a failure: lines of the status and of logs.
    pub(super) details: Vec<String>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Passed,
    Failed(String),
    Skipped(String),
}

/// The acknowledged writes that an incident has lost.
#[derive(Default)]
pub(super) struct Losses {
    by_member: BTreeMap<String, BTreeSet<u64>>,
    /// Whether the policy allows this loss.
    is_allowed: bool,
}

impl Losses {
    /// Even a policy that `may_lose` writes must keep those that were `replicated` to every member before the incident.
    pub(super) fn of(by_member: BTreeMap<String, BTreeSet<u64>>, replicated: &Mark, may_lose: bool) -> Self {
        let is_allowed = may_lose && !by_member.values().flatten().any(|number| replicated.contains(*number));
        Self { by_member, is_allowed }
    }

    fn count(&self) -> usize {
        self.by_member.values().flatten().collect::<BTreeSet<_>>().len()
    }

    fn in_words(&self) -> String {
        let members: Vec<String> = self.by_member.iter().map(|(pod, numbers)| format!("{pod} lacks {}", numbers.len())).collect();
        format!("{} acknowledged writes are lost ({})", self.count(), members.join(", "))
    }
}

impl Row {
    pub(super) fn new(incident: String) -> Self {
        Self {
            incident,
            pods: Vec::new(),
            outcome: Outcome::Passed,
            clients: Vec::new(),
            losses: Losses::default(),
            unchecked: Vec::new(),
            whole_after: None,
            history: Vec::new(),
            details: Vec::new(),
        }
    }

    /// Adds the losses. If the policy does not allow them, the incident has failed.
    pub(super) fn judge(&mut self, losses: Losses) {
        if losses.count() > 0 && !losses.is_allowed {
            let also = if let Outcome::Failed(why) = &self.outcome { format!(", and {why}") } else { String::new() };
            self.outcome = Outcome::Failed(losses.in_words() + &also);
        }
        self.losses = losses;
    }

    pub(super) const fn is_skipped(&self) -> bool {
        matches!(self.outcome, Outcome::Skipped(_))
    }

    fn is_measured(&self) -> bool {
        !self.is_skipped() && !self.clients.is_empty()
    }

    fn writes(&self) -> Option<usize> {
        self.is_measured().then(|| self.clients.iter().map(|(_, writes, _)| writes).sum())
    }

    /// Zero is reported only if every member was compared.
    fn lost(&self) -> Option<usize> {
        Some(self.losses.count()).filter(|count| *count > 0 || self.is_measured() && self.unchecked.is_empty())
    }

    fn longest_pause(&self) -> Option<Duration> {
        self.clients.iter().filter_map(|(_, _, pause)| pause.map(|pause| pause.lasted)).max().filter(|_| self.is_measured())
    }

    /// The hooks that have run, in the order of their first run, and whether one of their attempts has failed.
    fn hooks(&self) -> Vec<(&str, bool)> {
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

    fn cells(&self) -> [String; 6] {
        let hooks: Vec<String> =
            self.hooks().iter().map(|(hook, failed)| format!("{hook}{}", if *failed { "!" } else { "" })).collect();
        let is_unknown = self.is_measured() && self.lost().is_none();
        let (whole, last) = match (&self.outcome, self.whole_after) {
            (Outcome::Skipped(why), _) => ("-".to_owned(), format!("skipped: {why}")),
            (_, None) => ("never".to_owned(), hooks.join(", ")),
            (_, Some(time)) => (format!("{:.0} s", time.as_secs_f64()), hooks.join(", ")),
        };
        [
            self.incident.clone(),
            or_dash(self.writes()),
            if is_unknown { "?".to_owned() } else { or_dash(self.lost()) },
            or_dash(self.longest_pause().map(|pause| format!("{:.1} s", pause.as_secs_f64()))),
            whole,
            last,
        ]
    }

    fn explain(&self, out: &mut impl Write) -> io::Result<()> {
        match &self.outcome {
            Outcome::Failed(why) => {
                writeln!(out, "\n{} has failed: {}", self.incident, printable(why))?;
                self.details.iter().try_for_each(|line| writeln!(out, "  {}", printable(line)))?;
                if self.history.is_empty() { Ok(()) } else { history::table(out, &self.history) }
            }
            _ if self.losses.count() > 0 => {
                writeln!(out, "\n{}: {}. The policy allows that, because they were new.", self.incident, self.losses.in_words())
            }
            _ => Ok(()),
        }
    }

    fn document(&self) -> Value {
        let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        let (result, why) = match &self.outcome {
            Outcome::Passed => ("passed", None),
            Outcome::Failed(why) => ("failed", Some(why)),
            Outcome::Skipped(why) => ("skipped", Some(why)),
        };
        let client = |(client, writes, pause): &(Client, usize, Option<Pause>)| {
            let (began, lasted) = (pause.map(|pause| pause.began), pause.map(|pause| millis(pause.lasted)));
            json!({"name": client.name(), "writes": writes, "longestPauseMs": lasted, "pauseBegan": began})
        };
        let lost = self.losses.by_member.iter().map(|(pod, numbers)| (pod, numbers.iter().take(LISTED).collect::<Vec<_>>()));
        json!({
            "incident": self.incident,
            "pods": self.pods,
            "result": result,
            "why": why,
            "writes": self.writes(),
            "lost": self.lost(),
            "lostNumbers": lost.collect::<BTreeMap<_, _>>(),
            "longestPauseMs": self.longest_pause().map(millis),
            "wholeAfterMs": self.whole_after.filter(|_| !self.is_skipped()).map(millis),
            "clients": self.clients.iter().map(client).collect::<Vec<_>>(),
            "hooks": self.hooks().iter().map(|(hook, _)| hook).collect::<Vec<_>>(),
            "history": self.history,
            "details": self.details,
        })
    }
}

impl Report {
    pub(super) fn new(namespace: &str, copy: &Copy, is_guarded: bool, seed: Option<u32>) -> Self {
        let (set, policy) = (copy.set().to_owned(), copy.policy.name.clone());
        Self {
            namespace: namespace.to_owned(),
            set,
            policy,
            is_guarded,
            checks_data: copy.commands.is_some(),
            seed,
            rows: Vec::new(),
            preparations: 0,
            needs_every_incident: false,
        }
    }

    /// Adds a row, and shows its result as progress.
    pub(super) fn add(&mut self, row: Row) {
        let [incident, _, lost, pause, whole, _] = row.cells();
        match &row.outcome {
            Outcome::Passed if self.checks_data => {
                say!("{incident}: whole after {whole}, {lost} writes lost, longest pause {pause}");
            }
            Outcome::Passed => say!("{incident}: whole after {whole}"),
            Outcome::Failed(why) => say!("{incident} has failed: {}", printable(why)),
            Outcome::Skipped(why) => say!("{incident} is skipped: {}", printable(why)),
        }
        self.rows.push(row);
    }

    pub(super) fn has_failed(&self) -> bool {
        self.rows.iter().any(|row| matches!(row.outcome, Outcome::Failed(_)))
    }

    /// Whether an incident that the user has named was skipped, or none has run at all.
    pub(super) fn is_incomplete(&self) -> bool {
        let (preparations, incidents) = self.rows.split_at_checked(self.preparations).unwrap_or_default();
        let lacks_one = |rows: &[Row]| rows.iter().any(Row::is_skipped);
        lacks_one(preparations) || incidents.iter().all(Row::is_skipped) || self.needs_every_incident && lacks_one(incidents)
    }

    pub(super) fn text(&self, out: &mut impl Write) -> io::Result<()> {
        let with = if self.is_guarded { format!("with policy {}", self.policy) } else { "without the guardian".to_owned() };
        let seed = self.seed.map(|seed| format!(", seed {seed}")).unwrap_or_default();
        writeln!(out, "Drill of StatefulSet {} {with}{seed}\n", self.set)?;
        let rows: Vec<[String; 6]> = self.rows.iter().map(Row::cells).collect();
        table::write(out, ["INCIDENT", "WRITES", "LOST", "LONGEST PAUSE", "WHOLE AGAIN", "HOOKS"], &rows)?;
        if self.rows.iter().flat_map(Row::hooks).any(|(_, failed)| failed) {
            writeln!(out, "\n! An attempt of this hook has failed. -o json has the history.")?;
        }
        if !self.checks_data {
            writeln!(out, "\nThe data was not checked, because the policy has no `drill` with the commands `write` and `list`.")?;
        }
        self.rows.iter().try_for_each(|row| row.explain(out))
    }

    pub(super) fn document(&self) -> Value {
        json!({
            "namespace": self.namespace,
            "set": self.set,
            "policy": self.policy,
            "guarded": self.is_guarded,
            "dataChecked": self.checks_data,
            "seed": self.seed,
            "failed": self.has_failed(),
            "incomplete": self.is_incomplete(),
            "incidents": self.rows.iter().map(Row::document).collect::<Vec<_>>(),
        })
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
        let copy = crate::cli::drill::copy::tests::copied(crate::cli::drill::original::example("", ""), false);
        for (rows, are_named, expected) in [
            ([true, true, true], true, false),
            ([true, true, false], true, true),
            ([true, true, false], false, false),
            ([true, false, false], false, true),
        ] {
            let report = Report {
                rows: rows.map(row).into(),
                preparations: 1,
                needs_every_incident: are_named,
                ..Report::new("drill", &copy, true, None)
            };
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
        let lost = |row: Row| (row.cells()[2].clone(), row.document()["lost"].clone());
        assert_eq!(lost(measured()), ("0".to_owned(), json!(0)));
        assert_eq!(lost(Row { unchecked: vec!["db-0".to_owned()], ..measured() }), ("?".to_owned(), Value::Null));
        assert_eq!(lost(Row::new("crash".to_owned())), ("-".to_owned(), Value::Null));
    }
}
