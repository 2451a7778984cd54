//! Files that are generated from the types of the policy language: `docs/policy.schema.json` for editors, and the tables in
//! `docs/policy.md`.
//!
//! `UPDATE_GOLDENS=1 cargo test -p guardian-policy --lib tests::reference` regenerates both.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::hooks::{HOOKS, HookKind};
use crate::json_schema;

const SCHEMA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/policy.schema.json");
const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/policy.md");
const END: &str = "<!-- generated: end -->\n";

/// The hooks in the order of the page, each with an example.
const EXAMPLES: [(&str, &str); HOOKS.len()] = [
    ("position", "[Galera](../engines/galera/scripts/position.sh): the recovered sequence number"),
    ("restart", "Galera: `safe_to_bootstrap: 1`"),
    ("init", "[PostgreSQL](../engines/postgres/scripts/follow.sh): `pg_basebackup`"),
    ("bootstrap", "[Redis](../engines/redis/scripts/bootstrap.sh): record which pod is the primary"),
    ("join", "[etcd](../engines/etcd/scripts/promote.sh): `etcdctl member promote`"),
    ("postMortem", "PostgreSQL: keep the end of the log"),
    ("rejoin", "Redis: `replicaof`"),
    ("reinit", "MySQL: `clone instance`"),
    ("freeze", "MariaDB: `flush tables with read lock`"),
    ("thaw", "Redis: `client unpause`"),
    ("fence", "Galera: check that the cluster has evicted the member"),
    ("failover", "PostgreSQL: `pg_promote()`"),
    ("beforeUpdate", "MariaDB: `innodb_fast_shutdown = 0`"),
    ("switchover", "[Redis](../engines/redis-failover/scripts/switchover.sh): become a replica of another pod"),
    ("leave", "etcd: `etcdctl member remove`"),
    ("afterLeave", "Kafka: `kafka-cluster.sh unregister`"),
    ("shutdown", "PostgreSQL: `checkpoint`"),
    ("preStop", "PostgreSQL: promote a replica"),
    ("afterUpdate", "RabbitMQ: `rabbitmq-queues rebalance quorum`"),
];

/// Where keys stand, their type, and a type whose keys are already in another table.
type Part = (&'static str, &'static str, Option<&'static str>);

/// The tables of keys.
const TABLES: [(&str, &[Part]); 3] = [
    ("Every command has these keys", &[("", "Probe", None)]),
    ("Hooks, tasks and `traffic.drain` also have these keys", &[("", "Hook", Some("Probe"))]),
    (
        "All other keys",
        &[
            ("", "", None),
            ("protect.", "Protect", None),
            ("inject.", "Inject", None),
            ("hooks.{join,rejoin,reinit}.", "Join", Some("Hook")),
            ("hooks.rejoin.", "Rejoin", Some("Join")),
            ("hooks.init.", "Init", Some("Hook")),
            ("hooks.preStop.", "PreStop", Some("Hook")),
            ("hooks.position.", "Position", Some("Hook")),
            ("hooks.freeze.", "Freeze", Some("Hook")),
            ("hooks.failover.", "Failover", Some("Hook")),
            ("tasks.NAME.", "Task", Some("Hook")),
            ("role.", "Role", Some("Probe")),
            ("writes.", "WriteCheck", Some("Probe")),
            ("metrics[].", "Metric", Some("Probe")),
            ("rules[].", "Rule", None),
            ("rules[].when.", "Condition", None),
            ("traffic.", "Traffic", None),
            ("update.", "Update", None),
            ("group.", "Group", None),
            ("identity.", "Poll", Some("Probe")),
            ("inspect.", "Poll", Some("Probe")),
            ("monitor.", "Monitor", Some("Probe")),
            ("volumes.NAME.", "Volume", None),
            ("warnAt.", "WarnAt", None),
            ("drill.", "Drill", None),
            ("backup.", "Backup", None),
            ("backup.keep.", "Keep", None),
        ],
    ),
];

/// Types that are not in these tables: the key that has one of them explains it, and `Hooks` is the table of hooks.
const EXPLAINED: [&str; 9] =
    ["Budget", "DrillCommand", "Expression", "Growth", "Hooks", "LabelSelector", "Resize", "Undo", "Until"];

fn check(path: &str, current: &str) {
    if std::env::var_os("UPDATE_GOLDENS").is_some() {
        std::fs::write(path, current).unwrap();
    }
    let stored = std::fs::read_to_string(path).unwrap_or_default();
    assert!(stored == current, "{path} is stale: UPDATE_GOLDENS=1 rewrites it");
}

fn properties<'s>(schema: &'s Value, name: &str) -> &'s Map<String, Value> {
    let object = if name.is_empty() { schema } else { &schema["$defs"][name] };
    object["properties"].as_object().unwrap_or_else(|| panic!("no type {name} in the schema"))
}

/// The description of a key, for a cell of a table.
fn meaning(key: &str, value: &Value) -> String {
    let meaning = value["description"].as_str().unwrap_or_else(|| panic!("{key} is not described"));
    meaning.replace('\n', " ").replace('|', "\\|")
}

/// The table of hooks.
fn hooks(schema: &Value) -> String {
    let described = properties(schema, "Hooks");
    let yes = |is_so| if is_so { "yes" } else { "" };
    let rows = EXAMPLES.map(|(name, example)| {
        let kind = HookKind::find(name).unwrap_or_else(|| panic!("there is no hook {name}"));
        let targets: Vec<String> = kind.targets.iter().map(|pods| format!("`{}`", pods.written())).collect();
        let cells = [
            format!("`{name}`"),
            meaning(name, &described[name]),
            targets.join(", "),
            yes(kind.idempotent).to_owned(),
            yes(kind.not_by_hand.is_none()).to_owned(),
            example.to_owned(),
        ];
        cells.map(|cell| if cell.is_empty() { "| ".to_owned() } else { format!("| {cell} ") }).concat() + "|\n"
    });
    format!("| hook | runs | `target` | idempotent | manual | example |\n|---|---|---|---|---|---|\n{}", rows.concat())
}

/// The tables of keys.
fn fields(schema: &Value) -> String {
    let tables = TABLES.map(|(title, parts)| {
        let mut rows = BTreeMap::new();
        for (path, name, but) in parts {
            let known = but.map(|but| properties(schema, but));
            let own = properties(schema, name).iter().filter(|(key, _)| known.is_none_or(|known| !known.contains_key(*key)));
            rows.extend(own.map(|(key, value)| (format!("{path}{key}"), meaning(key, value))));
        }
        let rows: String = rows.iter().map(|(path, meaning)| format!("| `{path}` | {meaning} |\n")).collect();
        format!("{title}:\n\n| key | meaning |\n|---|---|\n{rows}")
    });
    tables.join("\n")
}

/// The page with this text in place of the one between two marks.
fn with(page: &str, name: &str, text: &str) -> String {
    let begin = format!("<!-- generated: {name} -->\n");
    let (before, rest) = page.split_once(&begin).unwrap_or_else(|| panic!("no mark where the {name} begin"));
    let (_, after) = rest.split_once(END).unwrap_or_else(|| panic!("no mark where the {name} end"));
    format!("{before}{begin}\n{text}\n{END}{after}")
}

#[test]
fn the_shipped_schema_is_that_of_the_types() {
    check(SCHEMA, &format!("{}\n", serde_json::to_string_pretty(&json_schema()).unwrap()));
}

#[test]
fn every_hook_and_every_key_is_in_the_reference() {
    let schema = json_schema();
    let objects = schema["$defs"].as_object().unwrap().iter().filter(|(_, s)| s.get("properties").is_some());
    let shown = |name: &str| TABLES.iter().any(|(_, parts)| parts.iter().any(|(_, table, _)| *table == name));
    let undocumented: Vec<_> =
        objects.map(|(name, _)| name).filter(|name| !EXPLAINED.contains(&name.as_str()) && !shown(name)).collect();
    assert_eq!(undocumented, Vec::<&String>::new(), "add them to a table");
    let page = std::fs::read_to_string(PAGE).unwrap();
    check(PAGE, &with(&with(&page, "hooks", &hooks(&schema)), "fields", &fields(&schema)));
}
