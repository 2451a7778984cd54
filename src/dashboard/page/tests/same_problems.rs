//! `guardian status`, the dashboard, the chat and kubectl show the same problems, whatever the ledger and the pods say.

use guardian_policy::reason::WaitReason;
use guardian_status::bulletin::Bulletin;
use guardian_status::notification::{Outbox, Style};
use guardian_status::problem::{AFTER_WAIT, Entry, Problem};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::*;
use crate::cli::status::write_problems;

const LONG_AGO: &str = "2026-11-01T03:00:05Z";

fn reported(rules: &[&'static str]) -> impl Strategy<Value = Vec<Value>> + use<> {
    let one = (select(rules.to_vec()), subsequence(vec![0, 1], 1..=2));
    let to_json =
        |(rule, pods): (&str, Vec<u32>)| json!({"rule": rule, "text": format!("Text of {rule} {pods:?}."), "pods": pods});
    prop::collection::vec(one.prop_map(to_json), 0..3)
}

fn backups() -> impl Strategy<Value = BTreeMap<&'static str, Value>> {
    let run = (any::<bool>(), select(vec!["", "0 3 * * * UTC"]));
    let to_json = |(failed, schedule): (bool, &str)| json!({"schedule": schedule, "at": LONG_AGO, "failed": failed});
    prop::collection::btree_map(select(vec!["backup", "proof", "log backup"]), run.prop_map(to_json), 0..3)
}

fn holds() -> impl Strategy<Value = Vec<Value>> {
    let to_json =
        |hold: WaitReason| json!({"scenario": "test", "reason": hold.as_str(), "why": format!("why {hold}"), "since": LONG_AGO});
    prop::collection::vec(select(WaitReason::ALL.to_vec()).prop_map(to_json), 0..3)
}

prop_compose! {
    fn any_set()(
        shortages in reported(&["volume-full", "volume-filling", "memory-running-out"]),
        findings in reported(&["volume-contents", "replica-behind", "connections-running-out", "own-rule", "not-checked"]),
        failing in reported(&["metrics.lag", "role"]),
        backups in backups(),
        holds in holds(),
        has_lost_data in prop::bool::weighted(0.2),
        stuck in any::<[bool; 2]>(),
    ) -> SetSummary {
        let loss = has_lost_data.then(|| json!({"since": LONG_AGO, "why": "it is empty"}));
        let state = json!({
            "format": 1, "setUid": "s", "capacity": {"problems": shortages}, "inspection": {"findings": findings, "failing": failing},
            "backups": backups, "holds": holds, "data": {"loss": loss},
        });
        let data = BTreeMap::from([("state".to_owned(), state.to_string())]);
        let ledger = StoredLedger::read(&ConfigMap { data: Some(data), ..ConfigMap::default() }).unwrap();
        let mut set = set("db", Some(Arc::new(Ok(ledger))));
        Arc::make_mut(&mut set.guard).policy = Some(("policy".to_owned(), "1".to_owned()));
        for (pod, is_stuck) in set.pods.iter_mut().zip(stuck) {
            Arc::make_mut(pod).stuck = is_stuck.then(|| "CrashLoopBackOff".to_owned());
        }
        set
    }
}

/// The letters and digits of a text, which neither the lines of a terminal nor escapes change.
fn letters(text: &str) -> String {
    text.chars().filter(char::is_ascii_alphanumeric).collect()
}

/// The visible text of a part of a page, without the buttons that copy a command.
fn visible(html: &str) -> String {
    let without_buttons = html.replace(">Copy<", "><").replace("&quot;", "");
    letters(&without_buttons.split('<').filter_map(|part| Some(part.split_once('>')?.1)).collect::<String>())
}

/// The IDs that the chat gets if nothing changes.
fn posted_ids(set: &SetSummary) -> BTreeSet<String> {
    let observation = set.observe(now()).unwrap();
    let mut outbox = Outbox::default();
    let mut ids = BTreeSet::new();
    for at in [now(), now() + AFTER_WAIT] {
        let reports = outbox.update(&[&observation], at);
        ids.extend(
            Style::default().batches(&reports).into_iter().flat_map(|batch| batch.message.problems).map(|change| change.id),
        );
        reports.iter().for_each(|report| outbox.posted(report, at));
    }
    ids
}

proptest! {
    #[test]
    fn status_the_dashboard_the_chat_and_kubectl_show_the_same_problems(set in any_set()) {
        let problems = set.problems(now());
        let entries = Entry::all(&problems);
        prop_assert_eq!(entries.iter().flat_map(Entry::problems).count(), problems.len());
        prop_assert_eq!(set.needs_attention(now()), !problems.is_empty());

        let id = |problem: &Problem| format!("shop/db/{}", problem.kind.name());
        prop_assert_eq!(posted_ids(&set), problems.iter().map(id).collect::<BTreeSet<_>>());

        let mut bulletin = Bulletin::default();
        bulletin.update(&set, now() - AFTER_WAIT);
        let due = bulletin.update(&set, now());
        let health: Value = serde_json::from_str(&due.health.unwrap()).unwrap();
        let names = BTreeSet::from_iter(problems.iter().map(|problem| problem.kind.name()));
        prop_assert_eq!(&health["problems"], &json!(names));
        prop_assert_eq!(due.warnings.len(), problems.len());
        for (warning, problem) in due.warnings.iter().zip(&problems) {
            prop_assert!(warning.reason == problem.kind.name() && warning.note.ends_with(&problem.details));
        }

        let mut status = Vec::new();
        write_problems(&mut status, &set, &[], now()).unwrap();
        let status = letters(&String::from_utf8(status).unwrap());
        let view = view(vec![set]);
        let page = visible(&fragment(&view, &page_of("db"), "head"));
        for details in problems.iter().map(|problem| letters(&problem.details)) {
            prop_assert!(status.contains(&details) && page.contains(&details), "{details}\n{status}\n{page}");
        }

        let overview = fragment(&view, &Page::Start, "summary");
        prop_assert_eq!(overview.matches("class=\"badge ").count(), entries.len());
        prop_assert!(entries.iter().all(|entry| overview.contains(entry.kind.name())));
        prop_assert_eq!(fragment(&view, &Page::Start, "sets").contains(" problem"), !problems.is_empty());
    }
}
