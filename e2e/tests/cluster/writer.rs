//! A client that inserts numbers into a database, by default PostgreSQL. It is no part of the release, so it continues whatever happens to that.

use std::collections::BTreeSet;

use guardian_e2e::{Namespace, Outcome, Violation, eventually};
use serde_json::json;

use crate::backups::postgres::sql;

const POD: &str = "writer";
const INTO_POSTGRES: &str = r#"psql -qc 'set client_min_messages = error; create table if not exists numbers (n int)' -c "insert into numbers values ($n)""#;

/// Starts to write through a Service, and waits for the first writes.
pub(crate) async fn start(ns: &Namespace, service: &str, user: &str) -> Outcome {
    let variables = [("PGHOST", service), ("PGUSER", user), ("PGPASSWORD", "change-me"), ("PGDATABASE", "postgres")];
    start_with(ns, "postgres:15", &variables, INTO_POSTGRES).await
}

/// Starts a client whose shell command `write` stores the number `$n`.
pub(crate) async fn start_with(ns: &Namespace, image: &str, variables: &[(&str, &str)], write: &str) -> Outcome {
    let script = format!(r#"trap exit TERM; for n in $(seq 5000); do timeout 15 {write} && echo "ok $n"; sleep 1; done"#);
    let env = Vec::from_iter(variables.iter().map(|(name, value)| json!({"name": name, "value": value})));
    // Without a CPU request, it can starve beside other tests.
    let resources = json!({"requests": {"cpu": "100m"}});
    let container = json!({"name": POD, "image": image, "command": ["sh", "-c", script], "env": env, "resources": resources});
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": POD}, "spec": {"containers": [container]}});
    ns.kubectl.apply_objects(&[pod]).await?;
    ns.writes_go_on(POD, 2).await
}

/// Waits for further writes, and fails unless this pod has every write that was acknowledged.
pub(crate) async fn lost_nothing(ns: &Namespace, pod: &str) -> Outcome {
    ns.writes_go_on(POD, 1).await?;
    has_all(ns, pod, &acknowledged(ns).await?).await
}

/// Like [`lost_nothing`], with a shell command that prints the numbers.
pub(crate) async fn lists_every_write(ns: &Namespace, pod: &str, list: &str) -> Outcome {
    ns.writes_go_on(POD, 1).await?;
    let acknowledged = acknowledged(ns).await?;
    ns.writes_go_on(POD, 1).await?;
    require_all(pod, &acknowledged, &ns.kubectl.exec(pod, &["sh", "-c", list]).await?)
}

pub(crate) async fn acknowledged(ns: &Namespace) -> Outcome<BTreeSet<u64>> {
    ns.acknowledged(POD).await
}

pub(crate) async fn has_all(ns: &Namespace, pod: &str, acknowledged: &BTreeSet<u64>) -> Outcome {
    let rows = eventually("the numbers can be read", async || sql(ns, pod, "select n from numbers").await).await?;
    require_all(pod, acknowledged, &rows)
}

fn require_all(pod: &str, acknowledged: &BTreeSet<u64>, rows: &str) -> Outcome {
    let lost = Vec::from_iter(acknowledged.difference(&rows.lines().flat_map(str::parse).collect()).copied());
    if lost.is_empty() { Ok(()) } else { Err(Violation::LostWrite { member: pod.to_owned(), lost }.into()) }
}
