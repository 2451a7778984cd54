//! `guardian guard` takes a running PostgreSQL to a proven backup.

use guardian_e2e::page::root;
use guardian_e2e::{Kubectl, Outcome, guardian, namespace, shell_within};
use serde_json::Value;

use super::WITHIN;
use super::bucket::with_bucket;
use super::jobs::Jobs;
use super::postgres::{CREATE, FIRST, INSERT, SET, sql};

#[tokio::test]
async fn one_command_guards_a_database_and_proves_its_first_backup() -> Outcome {
    with_bucket(async |bucket| {
        namespace::not_enabled_within("guard", WITHIN, async |ns| {
            ns.kubectl.apply(&root().join("examples/postgres-basic/statefulset.yaml")).await?;
            let pod = ns.ready(FIRST).await?;
            sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
            let guard = async |secret: &str, flags: &str| {
                let (namespace, home) = (&ns.name, &bucket.ns.name);
                let line =
                    format!("guardian guard -n {namespace} {SET} --backup-secret {home}/{secret} --skip-isolation-test {flags}");
                shell_within(&root(), &line, WITHIN).await
            };
            let refused = guard("mistyped", "--yes").await?;
            assert!(refused.stderr.contains("there is no Secret mistyped"), "{}", refused.stderr);
            let files = guard("restic", "--dry-run -o yaml").await?.ok()?.stdout;
            assert_eq!(files.matches("\nkind: CronJob\n").count(), 2, "{files}");
            assert_eq!(ns.ready(FIRST).await?.metadata.uid, pod.metadata.uid);

            let first = guard("restic", "--yes").await;
            let (again, jobs) = (guard("restic", "").await, Jobs { home: bucket.ns, ns, set: SET });
            let (status, command) = (jobs.status().await, jobs.schedule_command(&[]));
            let manifests = guardian(&Vec::from_iter(command.iter().map(String::as_str))).await?.stdout;
            let delete = ["delete", "--wait=false", "--ignore-not-found", "-f", "-"];
            Kubectl { namespace: String::new() }.with_input(&delete, &manifests).await?;

            let (first, again, status) = (first?.ok()?.stdout, again?.ok()?.stdout, status?);
            assert!(first.contains(" restores: "), "{first}");
            assert!(again.contains("Keep the existing schedule") && again.contains("a proof has already succeeded"), "{again}");
            assert_ne!(status["backups"]["proof"]["succeeded"], Value::Null, "{status}");
            Ok(())
        })
        .await
    })
    .await
}
