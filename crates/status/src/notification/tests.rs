mod incidents;

use guardian_policy::finding::Severity;
use jiff::{SignedDuration, Timestamp};

use super::*;
use crate::problem::{Kind, Problem, Subject};

fn minute(number: i64) -> Timestamp {
    Timestamp::UNIX_EPOCH + SignedDuration::from_mins(number)
}

struct Set {
    name: String,
    problems: Vec<Problem>,
    absence: Absence,
}

impl Set {
    fn with(problems: impl IntoIterator<Item = Problem>) -> Self {
        Self { name: "shop/db".to_owned(), problems: problems.into_iter().collect(), absence: Absence::Ended }
    }
}

impl Observed for Set {
    fn name(&self) -> String {
        self.name.clone()
    }

    fn command(&self) -> String {
        "guardian status".to_owned()
    }

    fn problems(&self) -> &[Problem] {
        &self.problems
    }

    fn absence(&self, _: &Kind, _: Option<&str>, _: Timestamp) -> Absence {
        self.absence.clone()
    }
}

fn problem(kind: &str) -> Problem {
    Problem::new(Kind::named(kind), "It is so")
}

/// Each round has a new leader, which knows only the stored outbox.
struct Chat {
    stored: String,
    is_up: bool,
}

impl Chat {
    fn new() -> Self {
        Self { stored: "{}".to_owned(), is_up: true }
    }

    fn round(&mut self, all: &[&dyn Observed], now: Timestamp) -> Vec<Message> {
        let mut outbox: Outbox = serde_json::from_str(&self.stored).unwrap();
        let reports = outbox.update(all, now);
        let accepted = if self.is_up { reports.as_slice() } else { &[] };
        accepted.iter().for_each(|report| outbox.posted(report, now));
        self.stored = serde_json::to_string(&outbox).unwrap();
        Style::default().batches(accepted).into_iter().map(|batch| batch.message).collect()
    }

    /// The first letter of the first label, or a dot.
    fn letter(&mut self, set: Option<&Set>, now: Timestamp) -> char {
        let messages = self.round(&Vec::from_iter(set.map(|set| set as &dyn Observed)), now);
        messages.first().map_or('.', |message| message.text.lines().nth(1).unwrap().chars().next().unwrap())
    }
}

/// In `timeline`, `x` is a minute with the problem, `?` one in which it is not observed, and `-` one without the StatefulSet.
/// In the result, `P` is a message about the problem, `R` one about its end, and `N` says that it is no longer watched.
fn posts(timeline: &str, receiver_is_up_from: i64) -> String {
    let mut chat = Chat::new();
    let round = |(now, state): (i64, char)| {
        let absence = if state == '?' { Absence::NotObserved } else { Absence::Ended };
        let set = Set { absence, ..Set::with((state == 'x').then(|| problem("NoWrites"))) };
        chat.is_up = now >= receiver_is_up_from;
        chat.letter((state != '-').then_some(&set), minute(now))
    };
    (0..).zip(timeline.chars()).map(round).collect()
}

#[test]
fn a_problem_and_its_end_are_posted_once() {
    assert_eq!(posts("xxxx...xx", 0), ".P...R..P");
    assert_eq!(posts("xx.x.x...", 0), ".P.....R.", "a crash loop");
    assert_eq!(posts("x..x..x..", 0), ".........", "restarts");
}

#[test]
fn what_is_not_observed_has_not_ended() {
    assert_eq!(posts("xx????x..", 0), ".P......R");
    assert_eq!(posts("xx.?.?.?.", 0), ".P.......");
    assert_eq!(posts("xx---", 0), ".P.N.");
}

#[test]
fn a_receiver_that_was_down_hears_of_it_later() {
    assert_eq!(posts("xxxxxx..", 4), "....P..R");
    assert_eq!(posts("xx......", 6), "......R.");
}

#[test]
fn a_new_subject_or_a_higher_severity_is_posted_and_a_lower_one_is_not() {
    let in_pods =
        |pods: &[&str], severity| Set::with([Problem { severity, ..problem("backup-failed").in_pods(pods.iter().copied()) }]);
    let mut chat = Chat::new();
    let steps = [
        in_pods(&["db-0"], Severity::Warning),
        in_pods(&["db-0"], Severity::Warning),
        in_pods(&["db-0", "db-1"], Severity::Warning),
        in_pods(&["db-0", "db-1"], Severity::Error),
        in_pods(&["db-0", "db-1"], Severity::Warning),
        in_pods(&["db-0", "db-1"], Severity::Error),
    ];
    assert_eq!((0..).zip(&steps).map(|(now, set)| chat.letter(Some(set), minute(now))).collect::<String>(), "P.PP..");
}

#[test]
fn only_a_critical_problem_is_repeated_each_day() {
    for (kind, expected) in [("volume-full", "P.S.S"), ("volume-filling", "P....")] {
        let mut chat = Chat::new();
        let set = Set::with([problem(kind)]);
        assert_eq!((0..5).map(|half_days| chat.letter(Some(&set), minute(half_days * 12 * 60))).collect::<String>(), expected);
    }
}

#[test]
fn the_outbox_of_the_last_release_is_continued() {
    let released = r#"{"shop/db/backup-failed":{"since":"1970-01-01T00:00:00.5Z","stage":"posted"},
        "shop/db/NoWrites":{"since":"1970-01-01T00:00:00Z","stage":"posted","absent":"1970-01-01T00:01:00Z"}}"#;
    let mut chat = Chat { stored: released.to_owned(), is_up: true };
    let set = Set::with([problem("backup-failed").of_part("proof")]);
    let messages = chat.round(&[&set], minute(5));
    let changes: Vec<_> =
        messages.iter().flat_map(|message| &message.problems).map(|change| (change.id.as_str(), change.has_ended)).collect();
    assert_eq!(changes, [("shop/db/NoWrites", true)]);
    let ends = [6, 7].map(|now| chat.letter(Some(&Set::with([])), minute(now)));
    assert_eq!((ends, chat.stored.as_str()), (['.', 'R'], "{}"));
}

#[test]
fn the_databases_on_the_disk_of_a_node_make_one_report() {
    let on_node = |name: &str, node: &str| {
        let subject = Subject { node: Some(node.to_owned()), ..Subject::default() };
        Set { name: name.to_owned(), ..Set::with([Problem { subject, ..problem("volume-filling") }]) }
    };
    let [first, second, elsewhere] = [on_node("a/db", "node-1"), on_node("b/db", "node-1"), on_node("c/db", "node-2")];
    let mut chat = Chat::new();
    assert_eq!(chat.round(&[&first], minute(0)), []);
    let messages = chat.round(&[&first, &second, &elsewhere], minute(2));
    assert_eq!((messages.len(), messages[0].text.matches("Problem").count(), messages[0].problems.len()), (1, 1, 2));
    assert!(messages[0].text.contains("On the same disk: `b/db/volume-filling`"), "{}", messages[0].text);
}

#[test]
fn the_database_with_news_leads_the_report_of_its_disk() {
    let on_node = |name: &str, is_read_only: bool| {
        let subject = Subject { node: Some("node-1".to_owned()), ..Subject::default() };
        let done = is_read_only.then(|| "It is read-only.".to_owned());
        Set { name: name.to_owned(), ..Set::with([Problem { subject, is_read_only, done, ..problem("volume-full") }]) }
    };
    let mut chat = Chat::new();
    chat.round(&[&on_node("a/cache", false), &on_node("b/db", false), &on_node("c/db", false)], minute(0));
    let text =
        chat.round(&[&on_node("a/cache", false), &on_node("b/db", true), &on_node("c/db", true)], minute(1)).remove(0).text;
    assert!(text.contains("Problem `b/db/volume-full`") && text.matches("It is read-only.").count() == 2, "{text}");
}

#[test]
fn many_problems_make_few_messages_fit_into_an_annotation_and_leave_room_for_a_critical_one() {
    let long = |number: usize| {
        let cause = Some(Kind::Finding("c".repeat(40)));
        let problem = Problem { cause, ..problem(&"k".repeat(40)).in_pods([format!("{number:063}")]) };
        Set { name: format!("{number:063}/{number:052}"), ..Set::with([problem]) }
    };
    let mut sets: Vec<Set> = (0..2000).map(long).collect();
    let mut chat = Chat::new();
    let mut round = |sets: &[Set], now| chat.round(&Vec::from_iter(sets.iter().map(|set| set as &dyn Observed)), minute(now));
    round(&sets, 0);
    let messages = round(&sets, 1);
    assert!(messages.len() == 4 && messages.iter().all(|message| message.text.len() <= 1900), "{messages:?}");
    assert!(messages[3].text.ends_with("further reports. See `guardian status -A`."), "{}", messages[3].text);
    assert!(messages.iter().flat_map(|message| &message.problems).any(|change| change.id.ends_with("/too-many-problems")));
    sets.push(Set::with([problem("volume-full")]));
    assert!(round(&sets, 2)[0].text.contains("`shop/db/volume-full` (critical)"));
    round(&[], 3);
    assert!(chat.stored.len() < 250_000, "{}", chat.stored.len());
}

#[test]
fn a_well_known_address_has_its_format_unless_it_reads_the_default_body() {
    for (host, path, query, expected) in [
        ("discord.com", "/api/webhooks/1/t", "", Format::Discord),
        ("discord.com", "/api/webhooks/1/t/slack", "", Format::Slack),
        ("notdiscord.com", "/", "", Format::Slack),
        ("chat.googleapis.com", "/v1/spaces/a/messages", "key=k", Format::GoogleChat),
        ("a1.03.environment.api.powerplatform.com", "/powerautomate/automations/direct", "sig=s", Format::Teams),
        ("prod-12.westeurope.logic.azure.com", "/workflows/a/triggers/manual/paths/invoke", "sig=s", Format::Teams),
        ("ntfy.sh", "/topic", "", Format::Ntfy),
        ("ntfy.sh", "/topic", "tpl=yes&m=text", Format::Slack),
    ] {
        assert_eq!(Format::of_address(host, path, query), expected, "{host}{path}?{query}");
    }
}

#[test]
fn discord_is_asked_to_confirm_a_message() {
    assert_eq!(Format::Discord.query(""), "wait=true");
    assert_eq!(Format::Discord.query("thread_id=1"), "thread_id=1&wait=true");
    assert_eq!(Format::Discord.query("wait=false"), "wait=false");
    assert_eq!(Format::Slack.query("t=1"), "t=1");
}
