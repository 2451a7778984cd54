//! Chooses the transactions that are listed, joins bursts, and counts what is left out.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use super::{Action, Burst, Change, Transaction};

/// A burst has at least so many transactions, and ends with a longer pause than this.
const SHORTEST_BURST: usize = 5;
const PAUSE: SignedDuration = SignedDuration::from_secs(10);
/// Changes of fewer rows are similar if their numbers have as many digits. Larger ones have to be equal, as the batches of a loop are.
const FEW_ROWS: u64 = 100;

/// Each kind has a list of its own, so that routine work of one kind cannot hide an accident of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Removal,
    Column,
    Burst,
    Rows,
}

/// The entry with the lowest rank is left out first: its harm, its rows, its time and its ID.
type Rank = (u8, u64, Timestamp, u64);

#[derive(Clone, Debug, Default)]
struct List {
    kept: BTreeMap<Rank, Transaction>,
    omitted: usize,
    first_omitted: Option<(Timestamp, u64)>,
}

#[derive(Clone, Debug)]
pub(super) struct Selection {
    limit: usize,
    lists: BTreeMap<Kind, List>,
    /// The recent transactions by their [`pattern`]: a few single ones, or one burst.
    runs: BTreeMap<Vec<Change>, Vec<Transaction>>,
    /// When the runs that have ended were last moved to the lists.
    swept: Timestamp,
}

impl Selection {
    pub(super) const fn new(limit: usize) -> Self {
        Self { limit, lists: BTreeMap::new(), runs: BTreeMap::new(), swept: Timestamp::UNIX_EPOCH }
    }

    pub(super) fn add(&mut self, transaction: Transaction) {
        if transaction.changes.is_empty() {
            return;
        }
        if kind(&transaction) != Kind::Rows {
            return self.list(transaction);
        }
        if transaction.time.duration_since(self.swept).abs() >= SignedDuration::from_secs(1) {
            self.end_runs(transaction.time);
        }
        let run = self.runs.entry(pattern(&transaction)).or_default();
        run.push(transaction);
        if run.len() >= SHORTEST_BURST || run.first().is_some_and(|first| first.burst.is_some()) {
            *run = Vec::from_iter(std::mem::take(run).into_iter().reduce(|burst, next| joined(burst, &next)));
        }
    }

    fn end_runs(&mut self, now: Timestamp) {
        self.swept = now;
        let has_ended = |last: &Transaction| now.duration_since(last.burst.map_or(last.time, |burst| burst.until)) > PAUSE;
        let ended = Vec::from_iter(self.runs.extract_if(.., |_, run| run.last().is_none_or(has_ended)));
        ended.into_iter().flat_map(|(_, run)| run).for_each(|transaction| self.list(transaction));
    }

    fn list(&mut self, transaction: Transaction) {
        let list = self.lists.entry(kind(&transaction)).or_default();
        list.kept.insert(rank(&transaction), transaction);
        if list.kept.len() > self.limit
            && let Some((_, Transaction { time, id, .. })) = list.kept.pop_first()
        {
            list.omitted += 1;
            list.first_omitted = list.first_omitted.into_iter().chain([(time, id)]).min();
        }
    }

    pub(super) fn finish(mut self) -> (Vec<Transaction>, Vec<String>) {
        self.end_runs(Timestamp::MAX);
        let notes = self.lists.iter().filter_map(|(kind, list)| list.note(*kind)).collect();
        let mut all = Vec::from_iter(self.lists.into_values().flat_map(|list| list.kept.into_values()));
        all.sort_by_key(|transaction| transaction.time);
        (all, notes)
    }
}

impl List {
    fn note(&self, kind: Kind) -> Option<String> {
        let (time, id) = self.first_omitted?;
        let what = match kind {
            Kind::Removal => "drops, truncations and rewrites",
            Kind::Column => "changes of columns",
            Kind::Burst => "bursts",
            Kind::Rows => "smaller deletions and updates",
        };
        Some(format!(
            "The list leaves out {} more of the {what}, from transaction {id} at {time:.6} on. Raise --limit, or shorten the period.",
            self.omitted
        ))
    }
}

fn kind(transaction: &Transaction) -> Kind {
    match transaction.changes.iter().map(|change| change.action).min() {
        Some(Action::Drop | Action::TruncateOrRewrite | Action::DropOrTruncate) => Kind::Removal,
        Some(Action::AlterColumn) => Kind::Column,
        _ if transaction.burst.is_some() => Kind::Burst,
        _ => Kind::Rows,
    }
}

/// Each refresh of a materialized view removes a file without a name, and most applications update rows all the time.
fn rank(transaction: &Transaction) -> Rank {
    let harm = |change: &Change| match change.action {
        Action::Drop => 2,
        Action::TruncateOrRewrite | Action::DropOrTruncate => u8::from(change.table.is_some()),
        Action::Delete => u8::from(transaction.burst.is_some()),
        Action::AlterColumn | Action::Update => 0,
    };
    let Transaction { time, id, changes, .. } = transaction;
    let rows = changes.iter().filter_map(|change| change.rows).sum();
    (changes.iter().map(harm).max().unwrap_or_default(), rows, *time, *id)
}

/// What the transactions of a burst have in common.
fn pattern(transaction: &Transaction) -> Vec<Change> {
    let size = |rows: u64| if rows < FEW_ROWS { rows.max(1).ilog10().into() } else { rows };
    let rough = |change: &Change| Change { rows: change.rows.map(size), ..change.clone() };
    let mut changes = Vec::from_iter(transaction.changes.iter().map(rough));
    changes.sort();
    changes
}

fn joined(mut first: Transaction, next: &Transaction) -> Transaction {
    for change in &mut first.changes {
        let same = next.changes.iter().find(|other| other.action == change.action && other.file == change.file);
        change.rows = change.rows.map(|rows| rows + same.and_then(|other| other.rows).unwrap_or_default());
    }
    let transactions = first.burst.map_or(1, |burst| burst.transactions) + 1;
    Transaction { burst: Some(Burst { transactions, until: next.time }), ..first }
}
