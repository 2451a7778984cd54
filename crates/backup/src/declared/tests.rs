use guardian_ledger::{EmptyDatabase, Exchange, Replay, Start};
use guardian_policy::{BackupPlan, Keep};
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::*;
use crate::definition::KEY;

const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);

struct Example {
    definition: Definition,
    declared: DeclaredBackups,
    state: State,
}

impl Example {
    /// A PostgreSQL that has just started.
    fn new() -> Self {
        let text = "source: production\nnamespaces: [shop]\nkeepAtLeast: {daily: 7}".to_owned();
        let plan =
            BackupPlan { point_in_time: Some(7), time_zone: "UTC".to_owned(), timeout_seconds: 60, ..BackupPlan::default() };
        Self {
            definition: Definition::read("backups", "restic", &[(KEY.to_owned(), text)].into()).unwrap(),
            declared: DeclaredBackups { plan, since: NOW, ..DeclaredBackups::default() },
            state: State { answered: [(0, Start::default())].into(), ..State::default() },
        }
    }

    fn named<'a>(&'a self, namespace: &'a str, set: &'a str) -> Database<'a> {
        Database {
            original: Original { namespace, set, installation: "guardian" },
            state: &self.state,
            declared: &self.declared,
            site: Site { definition: &self.definition, cluster: "c1", image: "guardian:1" },
        }
    }

    fn database(&self) -> Database<'_> {
        self.named("shop", "db")
    }

    fn cron_jobs(&self, exist: bool) -> Vec<String> {
        self.database().cron_jobs(|_| exist).into_iter().filter_map(|job| job.metadata.name).collect()
    }

    fn runs(&self) -> Vec<String> {
        self.database().runs(NOW).into_iter().filter_map(|run| run.job.metadata.name).collect()
    }
}

#[test]
fn no_two_databases_share_a_name() {
    let example = Example::new();
    let long = "a".repeat(50);
    let pairs = [("shop", "eu-db"), ("shop-eu", "db"), (&long, "one"), (&long, "two"), (&long[..26], &long)];
    let names = std::collections::BTreeSet::from(pairs.map(|(namespace, set)| example.named(namespace, set).name(RESTORE)));
    assert_eq!(names.len(), pairs.len());
    assert!(names.iter().all(|name| name.len() <= 52 && name.split('.').all(guardian_objects::is_dns_label)), "{names:?}");
}

#[test]
fn each_step_begins_when_it_can_succeed() {
    let mut example = Example::new();
    assert_eq!(example.cron_jobs(false), ["shop.db.backup", "shop.db.base", "shop.db.proof", "shop.db.restore"]);
    assert_eq!(example.runs(), ["shop.db.first-backup"]);
    example.state.end_step("backup", NOW, true);
    assert_eq!(example.runs(), ["shop.db.first-base"]);
    example.state.restorable = Some(guardian_ledger::Window { from: NOW, to: NOW, checked_from: None });
    assert!(example.cron_jobs(false).contains(&"shop.db.log".to_owned()));
    assert_eq!(example.runs(), ["shop.db.first-proof"]);
    example.state.end_step("proof", NOW, true);
    assert!(example.runs().is_empty());
}

#[test]
fn an_empty_database_gets_only_its_restore_and_loses_no_cron_job() {
    let mut example = Example::new();
    example.state.content.empty = Some(EmptyDatabase::default());
    assert_eq!((example.cron_jobs(false), example.runs()), (vec!["shop.db.restore".to_owned()], Vec::new()));
    assert_eq!(example.cron_jobs(true).len(), 5);
    example.state.content.empty = Some(EmptyDatabase { wants_restore: true, ..EmptyDatabase::default() });
    assert_eq!(example.runs(), ["shop.db.if-empty"]);
}

#[test]
fn a_forged_ledger_starts_no_restore_of_another_database() {
    let mut example = Example::new();
    for (of, is_automatic, runs) in [(None, true, 1), (Some("bank/db"), true, 0), (None, false, 0)] {
        let replay = Some(Replay { of: of.map(str::to_owned), ..Replay::default() });
        example.state.exchanges = vec![Exchange { is_automatic, replay, ..Exchange::default() }];
        assert_eq!(example.runs().len(), runs, "{of:?}");
    }
}

#[test]
fn a_policy_keeps_at_least_what_the_administrator_demands() {
    let mut example = Example::new();
    let flags = |example: &Example| json!(example.database().cron_jobs(|_| true)).to_string();
    assert!(!flags(&example).contains("--keep-"));
    example.declared.plan.keep = Keep { daily: Some(1), monthly: Some(6), ..Keep::default() };
    assert!(flags(&example).contains(r#""--keep-daily=7","--keep-monthly=6""#));
}

#[test]
fn a_job_is_repeated_after_a_pause_and_never_ended_while_it_runs() {
    let run = Example::new().database().runs(NOW).remove(0);
    let with = |status| Job { status: serde_json::from_value(status).unwrap(), ..run.job.clone() };
    let ended = |kind: &str| with(json!({"conditions": [{"type": kind, "status": "True", "lastTransitionTime": NOW}]}));
    let outdated = |job: Job| Job { metadata: ObjectMeta::default(), ..job };
    for (stored, seconds, expected) in [
        (None, 0, Next::Create),
        (Some(ended("Failed")), 5, Next::Wait),
        (Some(ended("Failed")), 30, Next::Delete),
        (Some(ended("Complete")), 9000, Next::Wait),
        (Some(outdated(ended("Complete"))), 0, Next::Delete),
        (Some(outdated(with(json!({"ready": 0})))), 0, Next::Delete),
        (Some(outdated(with(json!({"ready": 1})))), 0, Next::Wait),
    ] {
        assert_eq!(run.next(stored.as_ref(), NOW + SignedDuration::from_secs(seconds)), expected, "{seconds}");
    }
}

#[test]
fn the_pause_of_a_restore_grows_only_while_it_makes_no_progress() {
    let mut example = Example::new();
    let long_ago = NOW - SignedDuration::from_hours(1);
    example.state.content.empty = Some(EmptyDatabase { wants_restore: true, since: long_ago, ..EmptyDatabase::default() });
    let failed = json!({"conditions": [{"type": "Failed", "status": "True", "lastTransitionTime": NOW}]});
    for (stage_began, expected) in [(None, Next::Wait), (Some(long_ago), Next::Wait), (Some(NOW), Next::Delete)] {
        let restore = |since| Exchange { is_automatic: true, replay: Some(Replay::default()), since, ..Exchange::default() };
        example.state.exchanges = Vec::from_iter(stage_began.map(restore));
        let run = example.database().runs(NOW).remove(0);
        let stored = Job { status: serde_json::from_value(failed.clone()).unwrap(), ..run.job.clone() };
        assert_eq!(run.next(Some(&stored), NOW + SignedDuration::from_secs(30)), expected, "{stage_began:?}");
    }
}
