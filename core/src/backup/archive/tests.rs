//! A simulated primary writes, fails over and recycles its log, while runs store it.

use jiff::{SignedDuration, Timestamp};
use proptest::prelude::*;
use serde_json::json;

use super::pods::Template;
use super::*;
use crate::backup::stored::Snapshot;
use crate::ledger::State;

const SIZE: u64 = 16 << 20;

#[derive(Clone)]
struct World {
    now: Timestamp,
    uid: &'static str,
    lineage: Lineage,
    /// The segment that is being written, and the oldest one on the disk.
    current: u64,
    oldest: u64,
    snapshots: Vec<Snapshot>,
    stored: usize,
}

impl World {
    fn new() -> Self {
        let (now, lineage) = ("2026-01-01T00:00:00Z".parse().unwrap(), Lineage { timeline: 1, forks: Vec::new() });
        Self { now, uid: "one", lineage, current: 254, oldest: 250, snapshots: Vec::new(), stored: 0 }
    }

    fn wait(&mut self, minutes: i64) -> Timestamp {
        self.now += SignedDuration::from_mins(minutes);
        self.now
    }

    fn archive(&self) -> Archive {
        Archive::of(&self.snapshots)
    }

    fn store(&mut self, entry: &Entry) -> String {
        self.stored += 1;
        let (id, tag) = (format!("s{}.", self.stored), entry.tag());
        assert!(!tag.contains(','));
        self.snapshots.push(serde_json::from_value(json!({"id": id, "tree": id, "time": self.now, "tags": [tag]})).unwrap());
        id
    }

    fn log(&mut self) -> Log {
        // The disk also has files that are prepared for later, and the incomplete last file of each former timeline.
        let partial = self.lineage.forks.iter().map(|(timeline, end)| Segment { number: end / SIZE, timeline: *timeline });
        let files = (self.oldest..self.current + 3).map(|number| self.lineage.segment(number, SIZE)).chain(partial);
        let mut facts =
            format!("identity 7\nsegment-size {SIZE}\ntime {}\nbefore 1\nafter 2\n", self.now + SignedDuration::from_mins(1));
        facts += &format!("position {}\ntimeline {}\n", self.current * SIZE + 500, self.lineage.timeline);
        facts.extend(self.lineage.history_file().1.lines().map(|line| format!("history {line}\n")));
        facts.extend(files.map(|file| format!("file {}\n", file.name(SIZE))));
        self.wait(2);
        self.current += 1;
        let log = self.archive().next_log(self.uid, Position::read(&Facts(facts)).unwrap());
        self.store(&Entry::Log(log.clone()));
        log
    }

    /// Makes a base backup, without the log after it.
    fn copy(&mut self) {
        let (history, start) = (self.log().history, self.current * SIZE + 40);
        let tree = self.store(&Entry::Files { installation: self.uid.to_owned() });
        let (time, timeline) = (self.wait(1), self.lineage.timeline);
        let [folder, user, libraries] = ["/a;b,c", "postgres", ""].map(str::to_owned);
        self.store(&Entry::Base(Base {
            history,
            tree,
            timeline,
            start,
            stop: start + SIZE,
            time,
            version: 17,
            folder,
            user,
            libraries,
        }));
        self.current += 2;
    }

    fn base(&mut self) {
        self.copy();
        self.log();
    }

    /// A standby is promoted that lags by so many segments.
    fn fail_over(&mut self, lag: u64) {
        self.current = (self.current - lag).max(self.lineage.forks.last().map_or(0, |(_, end)| end / SIZE));
        self.lineage.forks.push((self.lineage.timeline, self.current * SIZE + 100 + u64::from(self.lineage.timeline)));
        self.lineage.timeline += 1;
        self.oldest = self.oldest.min(self.current);
    }

    fn outrun(&mut self) {
        self.current += 10;
        self.oldest = self.current - 2;
    }

    fn delete(&mut self, ids: &[String]) {
        self.snapshots.retain(|snapshot| !ids.contains(&snapshot.id));
    }

    fn merge(&mut self) {
        for merge in self.archive().merges(self.uid, self.now) {
            assert_eq!(merge.log.names(), Vec::from_iter(merge.pieces.iter().flat_map(|piece| piece.names.clone())));
            self.store(&Entry::Log(merge.log));
            self.delete(&merge.replaced);
        }
    }

    fn names(&self, moment: Timestamp) -> Result<Vec<String>, String> {
        Ok(self.archive().recovery(moment, "")?.pieces.into_iter().flat_map(|piece| piece.names).collect())
    }
}

#[test]
fn recovery_reads_the_segment_with_the_fork_from_the_new_timeline() {
    let mut world = World::new();
    world.base();
    world.current += 1;
    world.fail_over(0);
    let moment = world.wait(1);
    assert_eq!(world.log().names(), ["000000010000000100000002", "000000020000000100000003"]);
    let names = world.names(moment).unwrap();
    assert_eq!((names[0].as_str(), names.len()), ("0000000100000000000000FF", 5));
    assert_eq!(world.archive().recovery(moment, "").unwrap().base.folder, "/a;b,c");
}

#[test]
fn a_moment_before_an_asynchronous_failover_has_the_writes_that_it_lost() {
    let mut world = World::new();
    world.base();
    let moment = world.wait(1);
    world.log();
    world.fail_over(1);
    world.log();
    assert_eq!(world.archive().recovery(moment, "").unwrap().mark.lineage.timeline, 1);
    assert_eq!(world.archive().windows().len(), 1);
}

#[test]
fn a_gap_and_a_failover_during_a_base_backup_are_reported_until_the_next_one() {
    type Fault = fn(&mut World);
    let cases: [(Fault, &str); 2] =
        [(World::outrun, "segment 00000001000000010000000A is missing"), (|world| world.fail_over(2), "has abandoned")];
    for (fault, words) in cases {
        let mut world = World::new();
        world.copy();
        fault(&mut world);
        world.log();
        assert!(world.archive().growing_window("one").unwrap_err().contains(words));
        assert!(world.archive().proof("one").is_err() && world.archive().is_base_due("one", "0 3 * * * UTC", world.now));
        world.base();
        assert!(world.archive().proof("one").is_ok() && !world.archive().is_base_due("one", "0 3 * * * UTC", world.now));
    }
}

#[test]
fn a_base_backup_is_due_with_the_dumps_but_at_most_daily() {
    let mut world = World::new();
    world.base();
    let is_due = |schedule, hours| world.archive().is_base_due("one", schedule, world.now + SignedDuration::from_hours(hours));
    assert_eq!([4, 26, 28].map(|hours| is_due("0 3 * * * UTC", hours)), [false, false, true]);
    assert_eq!([2, 14].map(|hours| is_due("0 * * * * UTC", hours)), [false, true]);
}

#[test]
fn a_server_that_has_gone_back_and_another_installation_never_continue_a_history() {
    let mut world = World::new();
    world.base();
    let (history, mut other) = (world.log().history, world.clone());
    world.current -= 3;
    assert_ne!(world.log().history, history);

    other.uid = "two";
    other.base();
    let moment = other.wait(1);
    other.log();
    other.uid = "one";
    other.log();
    assert!(other.names(moment).unwrap_err().contains("--of-installation"));
    assert_eq!(other.archive().recovery(moment, "tw").unwrap().base.history.installation, "two");
}

#[test]
fn a_month_leaves_few_snapshots_and_nothing_expires_while_the_data_is_in_doubt() {
    let (mut world, mut state) = (World::new(), State::new("one"));
    for _ in 0..30 {
        world.base();
        world.merge();
        world.delete(&world.archive().expired("one", 7, &state));
        for _ in 0..4 {
            world.wait(357);
            world.log();
        }
    }
    assert!(world.snapshots.len() <= 8 * 3 + 12, "{}", world.snapshots.len());
    assert!(!world.archive().expired("one", 1, &state).is_empty() && world.archive().expired("two", 1, &state).is_empty());
    state.content.suspicion = Some(crate::ledger::Suspicion::default());
    assert!(world.archive().expired("one", 1, &state).is_empty());
}

proptest! {
    #[test]
    fn a_moment_restores_if_a_window_has_it_and_upkeep_loses_no_recent_one(steps in prop::collection::vec(0..9_u64, 1..25)) {
        let (mut world, mut moments) = (World::new(), Vec::new());
        for step in steps {
            match step {
                0 => world.base(),
                1 => world.copy(),
                2 => world.outrun(),
                3 | 4 => world.fail_over((step - 3) * 2),
                _ => drop(world.log()),
            }
            moments.extend([world.now - SignedDuration::from_secs(90), world.wait(300)]);
        }
        let (archive, oldest) = (world.archive(), world.now - SignedDuration::from_hours(24));
        world.merge();
        world.delete(&world.archive().expired("one", 1, &State::new("one")));
        for moment in moments {
            let is_inside = archive.windows().iter().any(|(_, window)| (window.from..=window.to).contains(&moment));
            prop_assert_eq!(archive.recovery(moment, "").is_ok(), is_inside);
            prop_assert!(!is_inside || moment < oldest || world.names(moment).is_ok());
        }
    }
}

#[test]
fn a_moment_needs_its_zone() {
    assert_eq!(moment("2026-11-21 18:00:00+01"), moment("2026-11-21T17:00:00Z"));
    assert!(["2026-11-21T17:00:00", "2026-11-21 17:00 CET", "17:00Z"].iter().all(|text| moment(text).is_err()));
}

#[test]
fn a_pod_with_its_own_volume_shares_nothing_with_the_original() {
    let secret = json!({"name": "POSTGRES_PASSWORD", "valueFrom": {"secretKeyRef": {"name": "shared", "key": "password"}}});
    let mounts = json!([{"name": "data", "mountPath": "/var/lib/postgresql/data"}, {"name": "files", "mountPath": "/files"}]);
    let container = json!({"name": "db", "image": "postgres:17", "env": [secret], "volumeMounts": mounts});
    let pod =
        json!({"hostNetwork": true, "containers": [container], "volumes": [{"name": "files", "hostPath": {"path": "/shared"}}]});
    let claim = |name, size| json!({"metadata": {"name": name}, "spec": {"volumeName": "shared", "resources": {"requests": {"storage": size}}}});
    let template = json!({"metadata": {"labels": {"app": "shared"}}, "spec": pod});
    let set = json!({"metadata": {"name": "db"}, "spec": {"template": template, "volumeClaimTemplates": [claim("data", "1Gi")]}});
    let mut world = World::new();
    world.base();
    let (template, base) = (Template::of(&set).unwrap(), world.archive().proof("one").unwrap().base);
    let own =
        template.on_own_volume("old", &base, &[claim("data-db-0", "5Gi"), claim("other", "9Gi")], None).unwrap().pod.to_string();
    assert!(!own.contains("shared") && !own.contains("hostNetwork") && own.contains("5Gi"), "{own}");
    assert_eq!(template.on_first_volume("db-restore").unwrap().volumes, ["/var/lib/postgresql/data"]);
    assert!(template.is_of_replica("data-db-1") && !template.is_of_replica("data-db-0"));
}
