//! `guardian guard` takes a running PostgreSQL to a proven backup.

use guardian_e2e::page::{read, root};
use guardian_e2e::{Kubectl, Outcome, guardian, namespace, shell_within};
use serde_json::Value;

use super::WITHIN;
use super::bucket::with_bucket;
use super::jobs::Jobs;
use super::postgres::{CREATE, FIRST, INSERT, SET, sql};
use crate::reader::Reader;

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

            // This cluster enforces no NetworkPolicies, so the proof fails and advises the flag.
            let without_flag = format!("guardian guard -n {} {SET} --backup-secret {}/restic --yes", ns.name, bucket.ns.name);
            let unproven = shell_within(&root(), &without_flag, WITHIN).await?;
            let first = guard("restic", "--yes").await;
            let other_secret = guard("other", "").await?;
            let (again, jobs) = (guard("restic", "").await, Jobs { home: bucket.ns, ns, set: SET });
            let (status, command) = (jobs.status().await, jobs.schedule_command(&[]));
            let manifests = guardian(&Vec::from_iter(command.iter().map(String::as_str))).await?.stdout;
            let delete = ["delete", "--wait=false", "--ignore-not-found", "-f", "-"];
            Kubectl { namespace: String::new() }.with_input(&delete, &manifests).await?;

            let (first, again, status) = (first?.ok()?.stdout, again?.ok()?.stdout, status?);
            assert_eq!(unproven.code, Some(1), "{unproven:?}");
            assert!(other_secret.stderr.contains("/restic, so nothing was changed"), "{other_secret:?}");
            assert!(first.contains(" restores: "), "{first}");
            assert!(again.contains("Keep the existing schedule") && again.contains("a proof has already succeeded"), "{again}");
            assert_ne!(status["backups"]["proof"]["succeeded"], Value::Null, "{status}");
            Ok(())
        })
        .await
    })
    .await
}

/// The commands of the first page's last step change the installation, so `alone::notifications` runs them.
#[tokio::test]
async fn getting_started_and_the_guide_on_backups_work_as_written() -> Outcome {
    let page = read("docs/guide/getting-started.md")?;
    let first_steps =
        page.split("## Guard a database").nth(1).and_then(|rest| rest.split("## Hear of").next()).expect("the tutorial");
    let tutorial = first_steps.to_owned() + &read("docs/guide/backups.md")?;
    with_bucket(async |bucket| {
        namespace::not_enabled_within("tutorial", WITHIN, async |ns| {
            let reader = Reader::new(ns)?;
            reader
                .save("restic.env", &bucket.assignments().replace('"', "").replace(' ', "\n").replace("/backups", "/tutorial"))?;
            let home = &bucket.ns.name;
            let text = tutorial
                .replace("$ kubectl create namespace", "$ true")
                .replace("examples/", &root().join("examples/").display().to_string())
                .replace("$ guardian guard", "$ guardian guard --yes")
                .replace("$ guardian restore dump", "$ guardian restore dump --yes")
                .replace("cronjob/shop", &format!("cronjob/{}", ns.name))
                .replace("-n backups", &format!("-n {home}"))
                // The test's bucket already has a Secret with the page's name.
                .replace("generic restic", "generic bucket")
                .replace("--backup-secret", "--skip-isolation-test --backup-secret")
                .replace("--keep-daily", "--skip-isolation-test --keep-daily")
                .replace("backups/restic", &format!("{home}/bucket"));
            let followed = reader.follow_text(&text).await;
            let schedule = format!("guardian backup schedule -n shop {SET} --secret {home}/bucket");
            followed.and(reader.run(&format!("{schedule} | kubectl delete --wait=false -f -")).await)
        })
        .await
    })
    .await
}
