//! Every ordered pair of the operations on a database. The first one is there only as its record in the ledger, which is the same
//! whether its command still runs or was killed.

use std::collections::BTreeMap;

use guardian_cluster::clock::Clock;
use guardian_ledger::exclusion::Operation;
use guardian_ledger::{Exchange, ExchangeStage, Ledger, Load, Replacement, Replay, Shutdown, State};
use guardian_objects::names;
use guardian_testing::sim::Resource;
use guardian_testing::{Api, Fault};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::{World, command, run};

const LEDGER: &str = "guardian-ledger-db";
const POLICY: &str =
    "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nselector: {matchLabels: {app: db}}\nfrom: postgres-basic\n";

/// The second operations, in the order of the columns of a row. The last column is the controller's update.
const COMMANDS: [&str; 10] = [
    "backup create db",
    "restore dump db --backup latest --replace --yes",
    "restore dump db --backup latest --set-aside --accept-loss --yes",
    "restore time db --to-time latest --replace --yes",
    "migrate db --image postgres:17 --execute",
    "restore undo db --yes",
    "volume replace db --pod db-1 --dry-run",
    "shutdown db --dry-run",
    "unguard db --dry-run",
    "disable shop --eject --dry-run",
];

/// An operation that has begun.
struct First {
    record: fn(&mut State),
    /// The words with which a refusal names it.
    words: &'static str,
    /// How a refusal says that it ends.
    way_on: &'static str,
    /// `x` where the second operation is refused, `.` where it is not, and `w` where it waits.
    row: &'static str,
}

fn open(state: &mut State, scenario: &str, hook: &str) {
    let episode = guardian_ledger::Episode {
        scenario: scenario.to_owned(),
        hook: hook.to_owned(),
        pod: "db-0".to_owned(),
        ..Default::default()
    };
    state.episodes.insert("first".to_owned(), episode);
}

fn begin_load(state: &mut State) {
    state.begin_load(Load::default());
    open(state, "command", "tasks.load");
}

fn exchange(state: &mut State, is_restore: bool, stage: ExchangeStage) {
    let replay = is_restore.then(Replay::default);
    state.exchanges.push(Exchange { id: format!("{stage:?}"), replay, stage, has_renamed: true, ..Exchange::default() });
}

/// The ledger of a database with a restore that can be undone, after this operation has begun.
fn store_ledger(api: &Api, record: fn(&mut State)) -> State {
    let mut ledger = Ledger::new("");
    exchange(&mut ledger.state, true, ExchangeStage::Done);
    ledger.state.exchanges[0].opened = Some(Timestamp::UNIX_EPOCH);
    record(&mut ledger.state);
    let mut data = BTreeMap::new();
    ledger.write(&mut data).expect("a small ledger");
    api.put("v1", "configmaps", "shop", LEDGER, &json!({"data": data}));
    ledger.state
}

/// A guarded PostgreSQL with two pods, in which no command can run.
fn world() -> World {
    let world = World::new();
    world.policy(POLICY);
    let mut set = super::set("db");
    let mounts = json!([{"name": "data", "mountPath": "/var/lib/postgresql"}]);
    let env = json!([{"name": "PGDATA", "value": "/var/lib/postgresql/15"}]);
    let server = json!({"name": "db", "image": "postgres:15", "env": env, "volumeMounts": mounts});
    let spec = json!({"replicas": 2, "template": {"spec": {"containers": [server]}}, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]});
    json_patch::merge(&mut set, &json!({"spec": spec}));
    world.guarded_by(POLICY, &set);
    let uid = world.stored("db")["metadata"]["uid"].clone();
    for ordinal in 0..2 {
        world.put("v1", "pods", "shop", &format!("db-{ordinal}"), run::pod(&uid, ordinal));
        let claim = json!({"metadata": {"labels": {"app": "db"}}});
        world.put("v1", "persistentvolumeclaims", "shop", &format!("data-db-{ordinal}"), claim);
    }
    (0..1000).for_each(|_| world.api.fail_next("EXEC", Fault::Status(403)));
    world
}

fn run(world: &World, line: &str) -> command::Done {
    let mut command = world.command(&Vec::from_iter(line.split(' ')));
    command::run(command.env_remove("RESTIC_REPOSITORY").env_remove("RESTIC_REPOSITORY_FILE"), "")
}

/// What a refused command must leave as it is.
fn database(world: &World) -> Vec<Value> {
    let objects = [("pods", "db-0"), ("pods", "db-1"), ("persistentvolumeclaims", "data-db-1")];
    let read = |(plural, name)| {
        world.api.world(|all| all.get(&Resource::new("v1", plural).named("shop", name)).cloned().expect("it exists"))
    };
    objects.into_iter().map(read).chain([world.stored("db")]).collect()
}

fn check_row(First { record, words, way_on, row }: &First) {
    let world = world();
    let before = database(&world);
    let mut wrong = Vec::new();
    for (line, cell) in COMMANDS.into_iter().zip(row.chars()).filter(|(_, cell)| *cell != 'w') {
        // An undo that is admitted goes on to stop the pods, which only a real cluster does.
        if line.contains("undo") && cell == '.' {
            continue;
        }
        store_ledger(&world.api, *record);
        let done = run(&world, line);
        let is_refused = done.code == Some(1) && done.stderr.contains(words) && done.stderr.contains(way_on);
        if is_refused != (cell == 'x') || database(&world) != before {
            wrong.push(format!("`{line}` should be {cell}: {}", done.stderr));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let may_update = store_ledger(&world.api, *record).admit(Operation::Update, "shop", "db", Clock::system().now()).is_ok();
    assert_eq!(may_update, row.ends_with('.'), "the controller's update");
}

#[test]
fn beside_a_dump() {
    check_row(&First {
        record: |state| open(state, "command", "tasks.dump"),
        words: "a dump is running",
        way_on: "stop its Job",
        row: "wxxxxx..xx.",
    });
}

#[test]
fn beside_a_load() {
    check_row(&First { record: begin_load, words: "a restore has been running", way_on: "since", row: "xxxxxxxxxx." });
}

#[test]
fn beside_a_failed_load() {
    check_row(&First {
        record: |state| drop(state.begin_load(Load::default())),
        words: "is incomplete",
        way_on: "--replace",
        row: "x.....x.xx.",
    });
}

#[test]
fn beside_a_restore_that_sets_files_aside() {
    check_row(&First {
        record: |state| exchange(state, true, ExchangeStage::Filling),
        words: "goes on if",
        way_on: "guardian restore continue",
        row: "xxxxx.xxxxx",
    });
}

#[test]
fn beside_a_migration_that_awaits_its_release() {
    check_row(&First {
        record: |state| exchange(state, false, ExchangeStage::Awaiting),
        words: "goes on if",
        way_on: "guardian migrate undo",
        row: ".xxxxxxxxxx",
    });
}

#[test]
fn beside_a_replacement() {
    check_row(&First {
        record: |state| state.replacement = Some(Replacement { ordinal: 1, ..Replacement::default() }),
        words: "are being replaced",
        way_on: "guardian volume replace",
        row: "........xx.",
    });
}

#[test]
fn beside_a_shutdown() {
    check_row(&First {
        record: |state| state.shutdown = Some(Shutdown { left: 2, asked: Clock::system().now(), ..Shutdown::default() }),
        words: "is shutting down",
        way_on: "guardian start",
        row: ".xxxxxx.xx.",
    });
}

#[test]
fn beside_a_way_out() {
    check_row(&First {
        record: |state| state.leaving = Some(Clock::system().now()),
        words: "is leaving the guardian",
        way_on: "guardian guard",
        row: ".xxxxxxx...",
    });
}

#[test]
fn beside_a_guarded_update() {
    check_row(&First {
        record: |state| open(state, "update", "recreate"),
        words: "nothing was changed, because",
        way_on: "",
        row: "w..........",
    });
}

#[test]
fn a_dump_needs_only_the_flag_that_loses_no_data() {
    let world = world();
    store_ledger(&world.api, |state| open(state, "command", "tasks.dump"));
    assert!(run(&world, "unguard db --dry-run").stderr.contains("add --accept-outage"));
    assert_eq!(run(&world, "unguard db --dry-run --accept-outage").code, Some(0));
}

#[test]
fn a_restore_that_begins_after_the_checks_of_a_way_out_still_stops_that() {
    for line in ["unguard db --yes --accept-outage", "disable shop --eject --yes --accept-outage"] {
        let world = world();
        store_ledger(&world.api, |_| ());
        world.api.before_next("PUT configmaps", |api| drop(store_ledger(api, begin_load)));
        let before = database(&world);
        let done = run(&world, line);
        assert!(done.code == Some(1) && done.stderr.contains("a restore has been running"), "{line}: {}", done.stderr);
        assert!(database(&world) == before && world.stored("db")["metadata"]["annotations"][names::INJECT].is_null(), "{line}");
    }
}
