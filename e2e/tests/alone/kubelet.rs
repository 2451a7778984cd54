//! The kubelet restarts while a command runs in a pod. The API server then reports a success, although the command still runs.

use guardian_e2e::page::{read, root};
use guardian_e2e::{Done, Failure, Namespace, Outcome, eventually, namespace, node, uid};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::ListParams;
use serde_json::json;

use crate::bucket::{Bucket, with_bucket};
use crate::jobs::{WITHIN, patiently};
use crate::upgrade_of_backups::{INSERT, SET, sql};
use crate::{ALONE, nodes};

/// Takes the place of `cat` and `mv`. In the pods of a restore, it waits for the test before it reads the log or moves the last file.
const PAUSING: &str = r#"#!/bin/sh
program=${0##*/}
case $HOSTNAME:$program:${1:-} in
postgres-0:*) ;;
*:cat:00000001* | *:mv:*/PG_VERSION) : > /dev/shm/$program; until [ -e /dev/shm/go ]; do sleep 0.2; done;;
esac
PATH=/usr/bin:/bin
exec $program "$@"
"#;

#[tokio::test]
async fn alone_node_whose_kubelet_restarts_cuts_neither_the_rescue_of_the_log_nor_a_restore_short() -> Outcome {
    let _alone = ALONE.lock().await;
    with_bucket(async |bucket| {
        namespace::enabled_within("kubelet", WITHIN, async |ns| {
            damaged_database(bucket, ns).await?;

            let mut first_reader = None;
            let cut_rescue = async { restart_kubelet(first_reader.insert(paused_in(ns, "cat", None).await?)).await };
            let refused = restore(bucket, ns, cut_rescue).await?;
            assert!(refused.code == Some(1) && refused.stderr.contains("the end of the log is unknown"), "{refused:?}");

            let cut_last_step = async {
                // The pod of the first restore may still be there, with its paused program.
                release(ns, &paused_in(ns, "cat", first_reader.as_ref()).await?).await?;
                let first = paused_in(ns, "mv", None).await?;
                restart_kubelet(&first).await?;
                let second = paused_in(ns, "mv", Some(&first)).await?;
                assert!(pods(ns).await?.iter().all(|pod| uid(pod) != uid(&first)), "the step runs beside itself");
                release(ns, &second).await
            };
            let restored = restore(bucket, ns, cut_last_step).await?.ok()?;
            assert!(restored.stderr.contains("`install`, so the outcome is unknown"), "{restored:?}");
            assert_eq!(sql(ns, "shop", "select count(*) from orders").await?, "2000\n");
            Ok(())
        })
        .await
    })
    .await
}

/// Leaves a server that cannot start. Half of its rows are only in the log on its volume.
async fn damaged_database(bucket: &Bucket<'_>, ns: &Namespace) -> Outcome {
    // The pod that reads the log mounts only the PVC, and the pod of the restore sees nothing of what the PVC had.
    let on_claim = "/var/lib/postgresql/data/bin";
    let path =
        format!("env:\n        - {{name: PATH, value: '{on_claim}:/usr/local/bin:/usr/bin:/bin:/usr/lib/postgresql/17/bin'}}");
    let mount = "        - {name: pausing, mountPath: /usr/local/bin/mv, subPath: script}\n";
    let volumes = "      volumes: [{name: pausing, configMap: {name: pausing, defaultMode: 493}}]\n";
    let claims = "  volumeClaimTemplates:";
    let manifests = read("examples/postgres-basic/statefulset.yaml")?
        .replace(claims, &[mount, volumes, claims].concat())
        .replace("env:", &path)
        // The shell of the other image is a static BusyBox, which runs its own `cat` and `mv` whatever PATH says.
        .replace("postgres:15", "postgres:17")
        .replace("memory: 192Mi", "memory: 768Mi");
    let script = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "pausing"}, "data": {"script": PAUSING}});
    ns.kubectl.apply_objects(&[script]).await?;
    ns.kubectl.apply(&root().join("examples/postgres-basic/policy.yaml")).await?;
    ns.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
    patiently(async || ns.settled(SET).await).await?;
    sql(ns, "shop", &format!("create table orders (id int); {INSERT}")).await?;
    bucket.shell(&format!("guardian backup base -n {} {SET}", ns.name)).await?.ok()?;
    sql(ns, "shop", INSERT).await?;
    ns.kubectl.exec("postgres-0", &["sh", "-c", "mkdir $0 && cp /usr/local/bin/mv $0/cat", on_claim]).await?;
    let damage = "dd if=/dev/zero of=$PGDATA/global/pg_control bs=8192 count=1 conv=notrunc; kill -QUIT 1";
    ns.kubectl.run(&["exec", "postgres-0", "--", "sh", "-c", damage]).await.map(drop)
}

/// Restores the last commit while the test does something else.
async fn restore(bucket: &Bucket<'_>, ns: &Namespace, meanwhile: impl Future<Output = Outcome>) -> Outcome<Done> {
    let line = format!("guardian restore time -n {} {SET} --to-time latest --replace --yes", ns.name);
    tokio::select! {
        done = bucket.shell(&line) => done,
        Err(failure) = Box::pin(meanwhile) => Err(failure),
    }
}

async fn pods(ns: &Namespace) -> Outcome<Vec<Pod>> {
    Ok(ns.api::<Pod>().list(&ListParams::default()).await?.items)
}

/// Waits for a pod in which this program has paused.
async fn paused_in(ns: &Namespace, program: &str, except: Option<&Pod>) -> Outcome<Pod> {
    let find = async || {
        // The kubelet finds a container by the pod's name. Until a pod runs, an exec can reach an earlier pod with that name.
        for pod in pods(ns).await?.into_iter().filter(|pod| is_running(pod) && Some(uid(pod)) != except.map(uid)) {
            if ns
                .kubectl
                .exec(&pod.name_any(), &["ls", &format!("/dev/shm/{program}")])
                .await
                .is_ok_and(|found| !found.is_empty())
            {
                return Ok(pod);
            }
        }
        Err(Failure::Unexpected(format!("{program} has paused in no pod")))
    };
    patiently(async || eventually("a step has paused", find).await).await
}

fn is_running(pod: &Pod) -> bool {
    pod.status.as_ref().is_some_and(|status| status.phase.as_deref() == Some("Running"))
}

async fn release(ns: &Namespace, pod: &Pod) -> Outcome {
    ns.kubectl.exec(&pod.name_any(), &["touch", "/dev/shm/go"]).await.map(drop)
}

async fn restart_kubelet(pod: &Pod) -> Outcome {
    nodes::script("node-restart-kubelet.sh", &node(pod)).await
}
