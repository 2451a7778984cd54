//! What the database has acknowledged to the clients, and what its members have of that.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use guardian_policy::{Drill, Probe};
use jiff::Timestamp;

/// Each client has so many numbers for itself. All of them fit into a 32-bit integer.
const NUMBERS: u64 = 1_000_000_000;

/// A way to write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Client {
    /// It connects for each write.
    Write,
    /// It keeps its connection.
    Session,
}

impl Client {
    /// The clients for which a policy has commands.
    pub fn all_of(commands: &Drill) -> impl Iterator<Item = (Self, &Probe)> {
        [(Self::Write, &commands.write), (Self::Session, &commands.session)]
            .into_iter()
            .filter_map(|(client, probe)| Some((client, probe.as_ref()?)))
    }

    /// The name of its command in the policy.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Write => "write",
            Self::Session => "session",
        }
    }

    /// The first number that it writes.
    #[must_use]
    pub const fn first(self) -> u64 {
        match self {
            Self::Write => 0,
            Self::Session => NUMBERS,
        }
    }
}

/// What the log of the clients says.
#[derive(Default)]
pub struct Writes {
    clients: BTreeMap<Client, History>,
    /// The time of the newest line.
    pub read_until: Option<Timestamp>,
}

#[derive(Default)]
struct History {
    /// When each number was acknowledged. A client goes on only after that, so its numbers have no gaps.
    acknowledged: Vec<Timestamp>,
    /// Why the next number is not acknowledged.
    error: Option<String>,
}

/// The numbers that were acknowledged at one moment, by client.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mark(BTreeMap<Client, Range<u64>>);

/// The time between two acknowledgements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pause {
    /// The time of the earlier acknowledgement.
    pub began: Timestamp,
    /// The time until the later one.
    pub lasted: Duration,
}

impl Writes {
    /// The log of these clients, before its first line.
    #[must_use]
    pub fn new(clients: impl IntoIterator<Item = Client>) -> Self {
        Self { clients: clients.into_iter().map(|client| (client, History::default())).collect(), read_until: None }
    }

    /// Adds the lines of a log with timestamps. Lines that were read before change nothing.
    pub fn read(&mut self, log: &str) {
        for (time, line) in log.lines().filter_map(|line| line.split_once(' ')) {
            let Ok(time) = time.parse::<Timestamp>() else { continue };
            self.read_until = self.read_until.max(Some(time));
            for (client, history) in &mut self.clients {
                history.read(*client, time, line);
            }
        }
    }

    /// The numbers that have been acknowledged so far.
    #[must_use]
    pub fn mark(&self) -> Mark {
        let numbers = |client: Client, history: &History| client.first()..client.first() + history.acknowledged.len() as u64;
        Mark(self.clients.iter().map(|(client, history)| (*client, numbers(*client, history))).collect())
    }

    /// Says which client has had no acknowledgement since the mark, and why.
    #[must_use]
    pub fn stalled_since(&self, mark: &Mark) -> Option<String> {
        let (client, history) =
            self.clients.iter().find(|(client, history)| history.acknowledged.len() <= mark.count(**client))?;
        let which = match client {
            Client::Write => "the client that connects for each write",
            Client::Session => "the client that keeps its connection",
        };
        Some(format!("{which} cannot write{}", history.error.as_ref().map(|error| format!(": {error}")).unwrap_or_default()))
    }

    /// For each client: how many writes were acknowledged after the mark, and the longest pause that began with the last one before it
    /// or later. With `now`, the time since the last acknowledgement counts as a pause, too.
    pub fn since(&self, mark: &Mark, now: Option<Timestamp>) -> impl Iterator<Item = (Client, usize, Option<Pause>)> {
        self.clients.iter().map(move |(client, history)| {
            let before = mark.count(*client);
            let times = history.acknowledged.iter().skip(before.saturating_sub(1)).copied().chain(now);
            let pause = |(began, ended): (Timestamp, Timestamp)| Pause {
                began,
                lasted: ended.duration_since(began).try_into().unwrap_or_default(),
            };
            let longest = times.clone().zip(times.skip(1)).map(pause).max_by_key(|pause| pause.lasted);
            (*client, history.acknowledged.len() - before, longest)
        })
    }
}

impl History {
    fn read(&mut self, client: Client, time: Timestamp, line: &str) {
        let index = line.strip_prefix("ok ").and_then(|number| number.parse::<u64>().ok()?.checked_sub(client.first()));
        let index = index.filter(|index| *index < NUMBERS).and_then(|index| usize::try_from(index).ok());
        if let Some(index) = index.filter(|index| *index >= self.acknowledged.len()) {
            // Lines are missing if the node has rotated the log between two readings.
            self.acknowledged.resize(index + 1, time);
            self.error = None;
        }
        let error = line.strip_prefix("failed ").and_then(|line| line.strip_prefix(client.name()));
        if let Some(error) = error.filter(|_| self.acknowledged.last().is_none_or(|last| *last <= time)) {
            self.error = Some(error.trim().to_owned());
        }
    }
}

impl Mark {
    fn count(&self, client: Client) -> usize {
        self.0.get(&client).map_or(0, |numbers| numbers.clone().count())
    }

    /// Whether this number was acknowledged.
    #[must_use]
    pub fn contains(&self, number: u64) -> bool {
        self.0.values().any(|numbers| numbers.contains(&number))
    }

    /// The numbers of this mark that a restored database lacks.
    #[must_use]
    pub fn missing_in(&self, stored: &BTreeSet<u64>) -> BTreeSet<u64> {
        self.0.values().cloned().flatten().filter(|number| !stored.contains(number)).collect()
    }

    /// The stored numbers that were sent after this mark. Each client may have been sending its next number at that time.
    #[must_use]
    pub fn later_in(&self, stored: &BTreeSet<u64>) -> BTreeSet<u64> {
        self.0.iter().flat_map(|(client, numbers)| stored.range(numbers.end + 1..client.first() + NUMBERS)).copied().collect()
    }

    /// The highest number of a client that a member has.
    fn newest(client: Client, stored: &BTreeSet<u64>) -> Option<u64> {
        stored.range(client.first()..client.first() + NUMBERS).next_back().copied()
    }

    /// Whether a member has each client's last number, or a later one.
    #[must_use]
    pub fn is_reached_by(&self, stored: &BTreeSet<u64>) -> bool {
        self.0.iter().all(|(client, numbers)| numbers.is_empty() || Self::newest(*client, stored) >= Some(numbers.end - 1))
    }

    /// The numbers that a member lacks although it has later ones. A replica that lags lacks only the last ones.
    fn gaps_in(&self, stored: &BTreeSet<u64>) -> BTreeSet<u64> {
        let passed = |(client, numbers): (&Client, &Range<u64>)| {
            numbers.start..numbers.end.min(Self::newest(*client, stored).unwrap_or(0))
        };
        self.0.iter().flat_map(passed).filter(|number| !stored.contains(number)).collect()
    }

    /// The numbers that are certainly lost, by member. `None` stands for a member that has not answered, and may have anything.
    #[must_use]
    pub fn lost(&self, members: &BTreeMap<String, Option<BTreeSet<u64>>>) -> BTreeMap<String, BTreeSet<u64>> {
        let answers: Option<Vec<&BTreeSet<u64>>> = members.values().map(Option::as_ref).collect();
        let is_nowhere = |number: &u64| answers.as_ref().is_some_and(|all| all.iter().all(|stored| !stored.contains(number)));
        let nowhere: BTreeSet<u64> = self.0.values().cloned().flatten().filter(is_nowhere).collect();
        let lost =
            members.iter().filter_map(|(member, stored)| Some((member.clone(), &self.gaps_in(stored.as_ref()?) | &nowhere)));
        lost.filter(|(_, numbers)| !numbers.is_empty()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: &str) -> String {
        format!("2026-01-01T00:00:{seconds}Z")
    }

    fn log(lines: &[(&str, &str)]) -> String {
        lines.iter().map(|(seconds, line)| format!("{} {line}\n", at(seconds))).collect()
    }

    /// The numbers that are certainly lost, of the acknowledged numbers 0 to 3.
    fn lost(members: &[Option<&[u64]>]) -> Vec<u64> {
        let named =
            members.iter().enumerate().map(|(n, stored)| (n.to_string(), stored.map(|stored| stored.iter().copied().collect())));
        let lost = Mark([(Client::Write, 0..4)].into()).lost(&named.collect());
        lost.into_values().flatten().collect::<BTreeSet<_>>().into_iter().collect()
    }

    #[test]
    fn a_member_that_lags_or_is_silent_has_lost_nothing() {
        assert_eq!(lost(&[Some(&[0, 1, 2, 3]), Some(&[0, 1]), Some(&[])]), [0; 0]);
        assert_eq!(lost(&[None, Some(&[0, 1, NUMBERS])]), [0; 0]);
    }

    #[test]
    fn a_gap_in_one_member_is_a_lost_write() {
        assert_eq!(lost(&[Some(&[0, 1, 2, 3]), Some(&[0, 2, 3]), None]), [1]);
        assert_eq!(lost(&[None, Some(&[0, 1, 2, 4])]), [3]);
    }

    #[test]
    fn a_write_that_no_member_has_is_lost() {
        assert_eq!(lost(&[Some(&[0, 1]), Some(&[])]), [2, 3]);
    }

    #[test]
    fn a_member_has_caught_up_when_it_has_the_last_write_of_each_client() {
        let mark = Mark([(Client::Write, 0..4), (Client::Session, NUMBERS..NUMBERS + 2)].into());
        assert!(mark.is_reached_by(&[3, NUMBERS + 5].into()));
        assert!(!mark.is_reached_by(&[2, NUMBERS + 5].into()) && !mark.is_reached_by(&[9].into()));
    }

    #[test]
    fn a_pause_counts_from_the_last_write_before_the_incident() {
        let mut writes = Writes::new([Client::Write]);
        writes.read(&log(&[("00", "ok 0"), ("09", "ok 1")]));
        let mark = writes.mark();
        writes.read(&log(&[("09", "ok 1"), ("10", "failed write refused"), ("12.5", "ok 2"), ("13", "ok 3")]));
        let pause = |began, millis| Some(Pause { began: at(began).parse().unwrap(), lasted: Duration::from_millis(millis) });
        assert_eq!(writes.since(&mark, None).collect::<Vec<_>>(), [(Client::Write, 2, pause("09", 3500))]);
        assert_eq!(writes.since(&mark, at("20").parse().ok()).collect::<Vec<_>>(), [(Client::Write, 2, pause("13", 7000))]);
    }

    #[test]
    fn a_client_that_cannot_write_is_named_with_its_error() {
        let mut writes = Writes::new([Client::Write, Client::Session]);
        let lines = log(&[("00", "failed write refused"), ("01", "ok 0"), ("02", "failed session READONLY")]);
        writes.read(&lines);
        writes.read(&lines);
        assert_eq!(
            writes.stalled_since(&Mark::default()).unwrap(),
            "the client that keeps its connection cannot write: READONLY"
        );
        assert_eq!(writes.stalled_since(&writes.mark()).unwrap(), "the client that connects for each write cannot write");
    }
}
