//! A whole restore where the chart and its namespace make that hard.

use guardian_e2e::page::read;
use guardian_e2e::{Namespace, Outcome, namespace, until_gone};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};

use super::{NOW, assert_fails, run, settled, until_pod};
use crate::backups::bucket::with_bucket;
use crate::backups::jobs::{WITHIN, patiently};
use crate::backups::postgres::{CREATE, DIGEST, FIRST, INSERT, SET, sql};
use crate::data::until_status;

const CLAIM: &str = "data-postgres-0";

/// The example without `fsGroup`, whose init container owns the volume, and whose claim is too small for what the test writes.
fn chart() -> Outcome<String> {
    let own_volume = "      initContainers:
      - {name: own, image: 'busybox:1.35', command: [chown, '999', /data], securityContext: {runAsUser: 0},
         resources: {limits: {memory: 64Mi}}, volumeMounts: [{name: data, mountPath: /data}]}\n";
    // The files on a volume of this class count as the container's memory.
    Ok(read("examples/postgres-basic/statefulset.yaml")?
        .replace("        fsGroup: 999\n", own_volume)
        .replace("storage: 2Gi", "storage: 100Mi\n      storageClassName: csi-expandable")
        .replace("memory: 64Mi\n", "memory: 64Mi\n            cpu: 200m\n")
        .replace("memory: 192Mi", "memory: 768Mi"))
}

async fn install(ns: &Namespace, manifests: &str) -> Outcome {
    ns.kubectl.with_input(&["apply", "-f", "-"], manifests).await?.ok().map(drop)
}

async fn delete_volume(ns: &Namespace) -> Outcome {
    ns.delete_volume(CLAIM).await?;
    ns.kubectl.run(&["delete", "pod", FIRST, "--wait=false", "--ignore-not-found"]).await?.ok().map(drop)
}

#[tokio::test]
async fn a_lost_volume_that_had_grown_comes_back_under_a_quota_and_a_chart_that_starts_empty_fails_the_restore() -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("whole", WITHIN, async |ns| {
            install(ns, &format!("{}\n---\n{}", read("examples/postgres-basic/policy.yaml")?, chart()?)).await?;
            settled(ns).await?;
            ns.kubectl
                .run(&["patch", "pvc", CLAIM, "-p", r#"{"spec": {"resources": {"requests": {"storage": "500Mi"}}}}"#])
                .await?
                .ok()?;
            ns.kubectl.run(&["annotate", "pod", FIRST, "resize=now"]).await?.ok()?;
            patiently(async || ns.until_file_system_has(FIRST, "/var/lib/postgresql/data", 500).await).await?;
            sql(ns, FIRST, &format!("{CREATE}; {INSERT}; {INSERT}")).await?;
            run(bucket, ns, "backup base").await?.ok()?;
            sql(ns, FIRST, INSERT).await?;
            let (digest, moment) = (sql(ns, FIRST, DIGEST).await?, sql(ns, FIRST, NOW).await?.trim().to_owned());
            // The moment is not archived yet. The refusal to overwrite data comes only after it is.
            let restore = format!("restore time --to-time {moment}");
            assert_fails(&run(bucket, ns, &restore).await?, "the archive has this moment");

            delete_volume(ns).await?;
            until_status(ns, SET, "--to-time").await?;
            ns.kubectl.run(&["annotate", "statefulset", SET, "stateful-guardian.io/allow-deletion=true"]).await?.ok()?;
            ns.kubectl.run(&["delete", "statefulset", SET]).await?.ok()?;
            until_gone(&ns.api::<Pod>(), FIRST).await?;
            delete_volume(ns).await?;
            until_gone(&ns.api::<PersistentVolumeClaim>(), CLAIM).await?;

            // It has room for one pod, which Kubernetes' attempts to create the first one use up.
            ns.kubectl.run(&["create", "quota", "room", "--hard=limits.memory=1Gi"]).await?.ok()?;
            ns.kubectl.run(&["wait", "quota/room", r"--for=jsonpath={.status.used.limits\.memory}=0"]).await?.ok()?;
            let has_started = format!("kubectl get -n {} statefulset {SET} -o yaml | grep -q restored-to", ns.name);
            let killed = format!(
                "guardian {restore} -n {} {SET} & until {has_started} || ! kill -0 $!; do sleep 0.2; done; kill -9 $!",
                ns.name
            );
            let release = async { until_pod(ns, FIRST).await.and(install(ns, &chart()?).await) };
            tokio::try_join!(async { bucket.shell(&killed).await?.ok() }, release)?;
            let repeated = run(bucket, ns, &restore).await?.ok()?;
            assert!(
                repeated.stdout.contains("runs on the data as it was") && !repeated.stderr.contains("Unpacking"),
                "{repeated:?}"
            );
            assert_eq!(sql(ns, FIRST, DIGEST).await?, digest);
            settled(ns).await?;
            assert_eq!(ns.kubectl.get("pvc", CLAIM).await?["status"]["capacity"]["storage"], "500Mi");
            until_status(ns, SET, "").await?;
            assert!(
                ns.ledger(SET).await?.records().skip_while(|record| record.hook != "restore").all(|record| record.hook != "data")
            );

            let restore = format!("{restore} --of {}/{SET}", ns.name);
            namespace::not_enabled_within("elsewhere", WITHIN, async |other| {
                let script = "        command: [sh, -c, 'PGDATA=$PGDATA-2 exec docker-entrypoint.sh postgres']\n        env:\n";
                let manifests = read("examples/postgres-basic/statefulset.yaml")?.replace("        env:\n", script);
                let release = async { until_pod(other, FIRST).await.and(install(other, &manifests).await) };
                assert_fails(&tokio::try_join!(run(bucket, other, &restore), release)?.0, "runs on other data");
                Ok(())
            })
            .await
        })
        .await
    })
    .await
}
