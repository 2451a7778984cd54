use std::collections::BTreeMap;

use guardian_cluster::runner::PodExec;
use guardian_hook::protocol::{PROTOCOL, Program, Request};
use http_body_util::Full;
use hyper::body::Bytes;
use kube::client::Body;
use prometheus::Registry;

use super::*;

/// A run in this namespace, given by its hook, its timeout in minutes and its attempt.
fn order(n: usize, (hook, minutes, attempt): (&str, u64, u32)) -> Order {
    Order {
        namespace: "shop".to_owned(),
        pod: format!("redis-{n}"),
        container: "redis".to_owned(),
        runner: None,
        request: Request {
            version: PROTOCOL,
            pod_uid: n.to_string(),
            run_id: format!("{hook}-{n}"),
            hook: hook.to_owned(),
            program: Program::Command(vec!["x".to_owned()]),
            env: BTreeMap::from([("GUARDIAN_ATTEMPT".to_owned(), attempt.to_string())]),
            timeout_ms: minutes * 60_000,
            stream: false,
            raw: false,
            ends_with_client: false,
            receipts: false,
            undo: None,
            undo_timeout_ms: None,
        },
        held_for: None,
    }
}

#[tokio::test]
async fn no_hook_waits_for_others_that_may_take_hours_or_have_failed_before() {
    let rejoin = ("rejoin", 1, 1);
    let table = [
        (rejoin, false, "as many as may run at a time"),
        (("leave", 1, 1), true, "members of other databases leave"),
        (("join", 1, 1), true, "others copy their data"),
        (("shutdown", 1, 1), true, "others save theirs"),
        (("tasks.backup", 1, 1), true, "others are backed up"),
        (("rejoin", 60, 1), true, "they may take an hour"),
        (("rejoin", 1, 7), true, "they may fail for days"),
    ];
    for (busy, starts, why) in table {
        let service = tower::service_fn(|_: http::Request<Body>| async {
            Ok::<_, std::convert::Infallible>(http::Response::new(Full::from(Bytes::new())))
        });
        let client = Client::new(service, "default");
        let (exec, metrics) = (Arc::new(PodExec::new(client.clone())), Metrics::new(&Registry::new()).unwrap());
        let runs = Runs::new(client, exec, Clock::simulated(Timestamp::UNIX_EPOCH), Bounds::default(), metrics);
        let set = SetKey { namespace: "shop".to_owned(), name: "redis".to_owned() };
        let now = Instant::now();
        (0..8).for_each(|n| runs.enqueue(&set, now, order(n, busy)));
        let mut tasks = JoinSet::new();
        for job in runs.jobs.lock().values_mut() {
            let task = tasks.spawn(std::future::pending::<()>());
            job.stage = Stage::Running(task);
        }
        runs.enqueue(&set, now, order(8, rejoin));
        assert_eq!(runs.next(&runs.jobs.lock()).is_some(), starts, "{why}");
    }
}
