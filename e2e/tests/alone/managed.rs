//! The short path of a new user, on a cluster like that of a provider: see `e2e/cluster/managed/README.md`.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::TryStreamExt as _;
use guardian_e2e::page::{read, root};
use guardian_e2e::{Done, Failure, Kubectl, Namespace, Outcome, eventually, namespace, node, shell_within, unwrapped};
use k8s_openapi::api::core::v1;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};

use crate::bucket::{Bucket, with_bucket};
use crate::jobs::patiently;
use crate::lost_primary::{move_the_guardian_away, move_the_primary_to_a_worker, one_member_on_each_node};
use crate::nodes::{cut_off, reconnect};
use crate::notifications::receiver::Receiver;
use crate::{ALONE, expect};

const WITHIN: Duration = Duration::from_mins(15);
const INSTALL: &str = "guardian install --image localhost/stateful-guardian:dev --network-policies";
/// Writes about 30 MB.
const ORDERS: &str = "create table orders as select id, repeat(md5(id::text), 30) as note from generate_series(1, 30000) id";
const DIGEST: &str = "select count(*), md5(string_agg(md5(id || note), '' order by id)) from orders";

#[tokio::test]
async fn alone_a_new_user_gets_from_install_to_unguard_although_all_traffic_is_denied_by_default() -> Outcome {
    let _alone = ALONE.lock().await;
    let story = async {
        let receiver = Receiver::start().await?;
        receiver.come_up();
        install(&receiver).await?;
        with_bucket(async |bucket| {
            namespace::not_enabled_within("shop", WITHIN, async |ns| single_server(ns, bucket).await).await
        })
        .await?;
        // Its members replicate in a namespace that it creates.
        typed("guardian drill -f examples/redis-basic --incident crash:primary").await?.ok()?;
        namespace::enabled_within("failover", WITHIN, async |ns| fail_over(ns, &receiver).await).await
    };
    tokio::select! {
        ended = Box::pin(story) => ended,
        failed = deny_traffic_in_each_new_namespace() => failed,
    }
}

/// Does what a policy engine does in such a cluster, also in the namespaces that the guardian creates.
async fn deny_traffic_in_each_new_namespace() -> Outcome {
    let namespaces = Api::<v1::Namespace>::all(Client::try_default().await?);
    let mut changes = Box::pin(watcher(namespaces, watcher::Config::default()).applied_objects());
    let mut seen = BTreeSet::new();
    while let Some(namespace) = changes.try_next().await.map_err(|error| Failure::Unexpected(error.to_string()))? {
        if seen.insert(namespace.uid()) {
            Kubectl { namespace: namespace.name_any() }.apply(&root().join("e2e/cluster/managed/default-deny.yaml")).await?;
        }
    }
    Err(Failure::Unexpected("the watch of namespaces has ended".to_owned()))
}

#[expect(clippy::print_stdout, reason = "the stage's log shows what the user has seen")]
async fn typed(line: &str) -> Outcome<Done> {
    let done = shell_within(&root(), &format!("set -eo pipefail; {line}"), WITHIN).await?;
    println!("$ {line}\n{}{}({:.0?})\n", done.stdout, done.stderr, done.took);
    Ok(done)
}

async fn install(receiver: &Receiver) -> Outcome {
    let port = receiver.address.port();
    typed(&format!("{INSTALL} --egress-ports {port} --api-servers konnectivity | kubectl apply -f - > /dev/null")).await?.ok()?;
    let own = Kubectl { namespace: guardian_e2e::installation() };
    let keys = json!({"url": format!("https://{}/token", receiver.address), "ca.crt": receiver.certificate});
    own.apply_objects(&[json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "notify"}, "stringData": keys})])
        .await?;
    typed("e2e/await-guardian.sh").await?.ok()?;
    patiently(async || eventually("the test message arrives", async || typed("guardian check --notify").await?.ok()).await)
        .await?;
    expect(receiver.log().contains("This is a test message"), &receiver.log())
}

/// The user's own NetworkPolicy: the pods of a database reach DNS and each other.
fn own_traffic() -> Value {
    let own = json!([{"podSelector": {"matchLabels": {"app": "postgres"}}}]);
    let dns = json!([{"port": 53, "protocol": "UDP"}, {"port": 53, "protocol": "TCP"}]);
    let spec = json!({"podSelector": own[0]["podSelector"], "ingress": [{"from": own}], "egress": [{"to": own}, {"ports": dns}]});
    json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "postgres"}, "spec": spec})
}

async fn sql(ns: &Namespace, pod: &str, statement: &str) -> Outcome<String> {
    let line = r#"psql -XAt -U "${POSTGRES_USER:-postgres}" -c "$0""#;
    eventually(statement, async || ns.kubectl.exec(pod, &["sh", "-c", line, statement]).await).await
}

async fn single_server(ns: &Namespace, bucket: &Bucket<'_>) -> Outcome {
    ns.kubectl.apply(&root().join("examples/postgres-basic/statefulset.yaml")).await?;
    ns.ready("postgres-0").await?;
    sql(ns, "postgres-0", ORDERS).await?;
    let set = format!("-n {} postgres", ns.name);
    let secret = format!("{}/restic", bucket.ns.name);

    let guard = format!("guardian guard {set} --backup-secret {secret}");
    let without_policy = typed(&format!("{guard} --dry-run")).await?.ok()?;
    assert!(unwrapped(&without_policy.stderr).contains("/default-deny keeps the Jobs from reaching"), "{without_policy:?}");
    let guarded = typed(&format!("{guard} --network-policies --egress-ports 9000 --yes")).await?.ok()?;
    assert!(guarded.stdout.contains(" restores: "), "{guarded:?}");

    let upgrade = typed(&format!("kubectl -n {} set image statefulset postgres postgres=postgres:17", ns.name)).await?;
    assert!(upgrade.stderr.contains("cannot open the data of PostgreSQL 15"), "{upgrade:?}");

    sql(ns, "postgres-0", "insert into orders values (0, 'only in the second backup')").await?;
    let digest = sql(ns, "postgres-0", DIGEST).await?;
    back_up_while_the_agent_restarts(ns, bucket).await?;
    sql(ns, "postgres-0", "delete from orders where id < 20000").await?;
    typed(&format!("guardian restore dump {set} --secret {secret} --backup latest --replace --yes")).await?.ok()?;
    assert_eq!(sql(ns, "postgres-0", DIGEST).await?, digest);

    interrupt_a_restore(ns, bucket).await?;
    assert_eq!(sql(ns, "postgres-0", DIGEST).await?, digest);

    // As on a new cluster, no schedule has a NetworkPolicy for the Job.
    typed(&format!("kubectl -n {} delete networkpolicy {}-postgres-jobs", bucket.ns.name, ns.name)).await?.ok()?;
    typed(&format!("guardian backup list {set} --secret {secret} --network-policies --egress-ports 9000")).await?.ok()?;

    typed(&format!("guardian unguard {set} --yes")).await?.ok()?;
    assert!(!guardian_e2e::is_guarded(&ns.kubectl.get("statefulset", "postgres").await?));
    sql(ns, "postgres-0", "delete from orders where id = 0").await.map(drop)
}

/// The API server reports an exec whose agent has gone as a success. The cut dump must not be stored, and the Job must try again.
async fn back_up_while_the_agent_restarts(ns: &Namespace, bucket: &Bucket<'_>) -> Outcome {
    let (name, home) = (&ns.name, &bucket.ns.name);
    let flags = "--network-policies --egress-ports 9000 --rate-limit 1M";
    typed(&format!(
        "guardian backup schedule -n {name} postgres --secret {home}/restic {flags} | kubectl apply -f - &> /dev/null"
    ))
    .await?
    .ok()?;
    let before = bucket.count().await?;
    typed(&format!("kubectl -n {home} create job cut --from=cronjob/{name}-postgres-backup")).await?.ok()?;
    let dumps = "select count(*) from pg_stat_activity where query like 'COPY %orders%'";
    eventually("the dump runs", async || expect(sql(ns, "postgres-0", dumps).await?.trim() == "1", "no COPY")).await?;
    typed("kubectl -n kube-system delete pod -l k8s-app=konnectivity-agent").await?.ok()?;
    typed(&format!("kubectl -n {home} wait job cut --for=condition=Complete --timeout=600s")).await?.ok()?;
    let attempts = typed(&format!("kubectl -n {home} logs -l job-name=cut -c restic --prefix --tail=20")).await?.ok()?;
    assert!(attempts.stdout.contains("the connection was lost"), "{attempts:?}");
    assert_eq!(bucket.count().await?, before + 1);
    Ok(())
}

/// Without an agent, a restore can neither go on nor remove its files. The old data comes back, and the files are not forgotten.
async fn interrupt_a_restore(ns: &Namespace, bucket: &Bucket<'_>) -> Outcome {
    let set = format!("-n {} postgres", ns.name);
    let home = &bucket.ns.name;
    // The load waits for this row, so that it still runs when the agent has gone.
    sql(ns, "postgres-0", "create table slow (seconds int check (pg_sleep(seconds) is not null)); insert into slow values (20)")
        .await?;
    bucket.shell(&format!("guardian backup create {set}")).await?.ok()?;
    let scale_agent = "kubectl -n kube-system scale deployment konnectivity-agent --replicas";
    let restore = format!("guardian restore dump {set} --secret {home}/restic --backup latest --set-aside --yes");
    let outage = async {
        let loads = format!("kubectl -n {home} logs job/{}-postgres-restore -c restic 2>&1 | grep into.new.files", ns.name);
        typed(&format!("timeout 200 bash -c 'until {loads}; do sleep 0.2; done'; {scale_agent} 0")).await?.ok()
    };
    let (restored, outage) = tokio::join!(typed(&restore), outage);
    typed(&format!("{scale_agent} 1; kubectl -n kube-system rollout status deployment konnectivity-agent")).await?.ok()?;
    outage?;
    assert_eq!(restored?.code, Some(1));
    let status = typed(&format!("guardian status {set}")).await?;
    assert!(unwrapped(&status.stdout).contains("left an incomplete copy"), "{status:?}");
    typed(&format!("guardian restore continue {set}")).await?.ok()?;
    let left = ns.kubectl.exec("postgres-0", &["find", "/var/lib/postgresql/data", "-name", ".guardian-exchange"]).await?;
    expect(left.is_empty(), &left)
}

async fn fail_over(ns: &Namespace, receiver: &Receiver) -> Outcome {
    ns.kubectl.apply_objects(&[own_traffic()]).await?;
    ns.kubectl.apply(&root().join("examples/postgres/policy.yaml")).await?;
    let manifests = one_member_on_each_node(&read("examples/postgres/statefulset.yaml")?)?;
    ns.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
    patiently(async || ns.settled("postgres").await).await?;
    move_the_primary_to_a_worker(ns).await?;
    patiently(async || ns.settled("postgres").await).await?;
    let primary = ns.primary().await?;
    let lost = node(&primary);
    sql(ns, &primary.name_any(), ORDERS).await?;
    let digest = sql(ns, &primary.name_any(), DIGEST).await?;
    move_the_guardian_away(ns, &lost).await?;

    cut_off(&lost).await?;
    let failed_over = async {
        let promotion = format!("was promoted in place of {}", primary.name_any());
        patiently(async || ns.until_history_says("postgres", &promotion).await).await?;
        let id = format!("`{}/postgres/failover`", ns.name);
        eventually("the failover is posted", async || expect(receiver.log().contains(&id), &receiver.log())).await
    };
    let failed_over = failed_over.await;
    reconnect(ns, &lost).await?;
    failed_over?;
    ns.replaced(&primary).await?;
    let promoted = ns.primary().await?.name_any();
    assert_eq!(sql(ns, &promoted, DIGEST).await?, digest);
    sql(ns, &promoted, "insert into orders values (0, 'after the failover')").await.map(drop)
}
