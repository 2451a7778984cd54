//! No copy gets the folder of its original, whatever the StorageClass does. The proofs run as Jobs.

use std::panic::{AssertUnwindSafe, resume_unwind};

use futures::FutureExt as _;
use guardian_e2e::page::read;
use guardian_e2e::{Done, Failure, Kubectl, Namespace, Outcome, eventually, guardian, namespace};
use guardian_objects::names;
use serde_json::{Value, json};

use super::bucket::{Bucket, with_bucket};
use super::jobs::{Jobs, objects, until_only};
use super::postgres::{CREATE, DIGEST, FIRST, SET, sql};
use super::{WITHIN, patiently};

const POLICY: &str = "examples/postgres-basic/policy.yaml";
const RELEASE: &str = "examples/postgres-basic/statefulset.yaml";
const HAD_FILES: &str = "already had files";
const UNISOLATED: &str = "--skip-isolation-test";

/// A StorageClass with the name of the namespace, and with a share of its own. It has the parameters of the class `like`, or these.
async fn create_class(ns: &Namespace, like: &str, parameters: Option<Value>) -> Outcome {
    let uid = ns.kubectl.get("namespace", &ns.name).await?["metadata"]["uid"].take();
    let mut class = ns.kubectl.get("storageclass", like).await?;
    class["metadata"] =
        json!({"name": ns.name, "ownerReferences": [{"apiVersion": "v1", "kind": "Namespace", "name": ns.name, "uid": uid}]});
    class["parameters"] = parameters.unwrap_or_else(|| class["parameters"].take());
    ns.kubectl.apply_objects(&[class]).await.map(drop)
}

/// The command that prints the release with the class of this namespace.
fn release(ns: &Namespace) -> String {
    format!(r"sed 's/storage: 2Gi/&\n      storageClassName: {}/' {RELEASE}", ns.name)
}

/// The rows, and the owner and the mode of a file. A pod with an `fsGroup` would change that mode.
async fn state(ns: &Namespace) -> Outcome<[String; 2]> {
    Ok([sql(ns, FIRST, DIGEST).await?, ns.kubectl.exec(FIRST, &["sh", "-c", r#"ls -ln "$PGDATA/PG_VERSION""#]).await?])
}

/// Runs `body` beside a PostgreSQL on such a class, which has to stay as it is.
async fn with_database(
    like: &str,
    parameters: Option<Value>,
    body: impl AsyncFnOnce(&Bucket<'_>, &Jobs<'_>) -> Outcome,
) -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("share", WITHIN, async |ns| {
            create_class(ns, like, parameters).await?;
            bucket.shell(&format!("{} | kubectl apply -n {} -f {POLICY} -f -", release(ns), ns.name)).await?.ok()?;
            patiently(async || ns.settled(SET).await).await?;
            sql(ns, FIRST, &format!("{CREATE}; insert into orders (note) values ('tea')")).await?;
            let before = state(ns).await?;
            let jobs = Jobs { home: bucket.ns, ns, set: SET };
            let ended = AssertUnwindSafe(Box::pin(body(bucket, &jobs))).catch_unwind().await;
            remove_kept_claims(bucket, ns).await?;
            ended.unwrap_or_else(|panic| resume_unwind(panic))?;
            assert_eq!(state(ns).await?, before);
            Ok(())
        })
        .await
    })
    .await
}

/// The namespace, the name and the volume of each PVC of this namespace's class that was not seen empty.
async fn kept_claims(ns: &Namespace) -> Outcome<Vec<[String; 3]>> {
    let all = ns.kubectl.run(&["get", "pvc", "-A", "-l", names::UNCHECKED, "-o", "json"]).await?.json()?;
    let own = all["items"].as_array().into_iter().flatten().filter(|claim| claim["spec"]["storageClassName"] == *ns.name);
    let fields = ["/metadata/namespace", "/metadata/name", "/spec/volumeName"];
    Ok(own.map(|claim| fields.map(|field| guardian_test_json::text(claim, field).to_owned())).collect())
}

/// Follows the manual's steps for each such PVC.
async fn remove_kept_claims(bucket: &Bucket<'_>, ns: &Namespace) -> Outcome {
    let steps = guardian_e2e::page::scripts_after(&read("docs/copies.md")?, "Remove a PVC that was kept").concat();
    for [namespace, claim, volume] in kept_claims(ns).await? {
        ns.expect_deletion(&claim).await;
        let steps = steps.replace("NAMESPACE", &namespace).replace("CLAIM", &claim).replace("VOLUME", &volume);
        bucket.shell(&format!("set -e\n{steps}")).await?.ok()?;
        if namespace != ns.name {
            ns.kubectl.run(&["delete", "namespace", &namespace, "--wait=false", "--ignore-not-found"]).await?.ok()?;
        }
    }
    Ok(())
}

fn assert_refused(done: &Done, words: &str) {
    let said = format!("{}{}", done.stdout, done.stderr);
    // A migration says how to recreate a StatefulSet, which keeps its PVCs.
    let advises_deletion = said.replace("kubectl delete statefulset", "").contains("kubectl delete");
    assert!(done.code == Some(1) && said.contains(words) && !advises_deletion, "expected `{words}`: {done:?}");
}

/// The commands that make a copy in a namespace of their own.
fn commands_with_sandboxes(ns: &Namespace) -> [String; 3] {
    let name = &ns.name;
    [
        format!("guardian drill -f <({}) -f {POLICY} --incident crash {UNISOLATED}", release(ns)),
        format!("guardian migrate -n {name} {SET} --image postgres:17 {UNISOLATED}"),
        format!("guardian restore dump -n {name} {SET} --backup latest --to earlier {UNISOLATED}"),
    ]
}

/// Leaves a bound PVC, as a proof does that is killed before its look.
async fn leave_unchecked_claim(copy: &Kubectl, class: &str) -> Outcome {
    let spec =
        json!({"storageClassName": class, "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}});
    let metadata = json!({"name": "left", "labels": {(names::UNCHECKED): "true"}});
    copy.apply_objects(&[json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec})])
        .await?;
    copy.run(&["wait", "pvc/left", "--for=jsonpath={.status.phase}=Bound"]).await?.ok().map(drop)
}

#[tokio::test]
async fn a_class_that_names_folders_after_claims_is_proven_and_its_earlier_schedule_is_reported() -> Outcome {
    with_database("csi-folder-by-name", None, async |bucket, jobs| {
        jobs.scheduled(&["--prove-at=0 0 29 2 *"], async || {
            jobs.succeeds("backup", "stored").await?;
            leave_unchecked_claim(&jobs.copy(), &jobs.ns.name).await?;
            jobs.succeeds("proof", "restores").await?;
            until_only(&jobs.copy(), "").await?;

            let reports = async || {
                let lines = format!("guardian status -n {0}; guardian check -n {0}; guardian check -n {0} {SET}", jobs.ns.name);
                Ok::<_, Failure>(bucket.shell(&format!("({lines}) 2>&1")).await?.stdout)
            };
            let cron_job = format!("cronjob -n {} {}", bucket.ns.name, jobs.name("proof"));
            let edit = async |sed| {
                bucket.shell(&format!("kubectl get {cron_job} -o yaml | sed '{sed}' | kubectl replace -f -")).await?.ok()
            };
            let suspend = format!(r#"kubectl patch {cron_job} -p '{{"spec":{{"suspend":true}}}}'"#);
            edit("s/suspend: true/suspend: false/").await?;
            assert!(!reports().await?.contains(&suspend));
            edit("/- --own-folders/d").await?;
            let reported = reports().await?;
            assert_eq!(reported.matches(&suspend).count(), 3, "{reported}");
            bucket.shell(&suspend).await?.ok()?;
            assert!(!reports().await?.contains(&suspend));
            Ok(())
        })
        .await
    })
    .await
}

#[tokio::test]
async fn a_scheduled_proof_finds_the_single_folder_of_an_unknown_driver_and_keeps_its_claim() -> Outcome {
    with_database("csi-one-folder", None, async |bucket, jobs| {
        let ns = jobs.ns;
        jobs.scheduled(&[], async || {
            jobs.succeeds("backup", "stored").await?;
            leave_unchecked_claim(&jobs.copy(), &ns.name).await?;
            for _ in 0..2 {
                jobs.fails("proof", HAD_FILES).await?;
                assert_eq!(kept_claims(ns).await?.len(), 2);
                assert!(!objects(&jobs.copy()).await?.contains("statefulset"));
            }
            bucket
                .shell(&format!("guardian backup prove -n {} {SET} {UNISOLATED} --proof-storage-class csi-hostpath", ns.name))
                .await?
                .ok()
                .map(drop)
        })
        .await?;
        // The schedule was deleted with its namespace for copies.
        eventually("the PVCs outlast that", async || {
            let status = ns.kubectl.get("namespace", &jobs.name("proof")).await?["status"].to_string();
            if status.contains(&format!("{} in 2", names::FOREIGN_FILES)) { Ok(()) } else { Err(Failure::Unexpected(status)) }
        })
        .await
    })
    .await
}

#[tokio::test]
async fn drills_restores_and_migrations_find_the_single_folder_of_an_unknown_driver() -> Outcome {
    with_database("csi-one-folder", None, async |bucket, jobs| {
        let name = &jobs.ns.name;
        bucket
            .shell(&format!("for step in create base log; do guardian backup $step -n {name} {SET} || exit; done"))
            .await?
            .ok()?;
        let staging = format!("{name}-staging");
        let stopped = format!(r"{} | sed '/^  replicas:/d; s/^  serviceName:.*/&\n  replicas: 0/'", release(jobs.ns));
        let renamed = format!("{} | sed 's/name: data$/name: other/'", release(jobs.ns));
        let others = [
            format!("guardian restore time -n {name} {SET} --to-time latest --to earlier --secret {}/restic", bucket.ns.name),
            format!(
                "kubectl create namespace {staging} && {stopped} | kubectl apply -n {staging} -f - &&
                 guardian restore time -n {staging} {SET} --to-time latest --of {name}/{SET}"
            ),
            format!("guardian migrate -n {name} {SET} -f <({renamed}) {UNISOLATED} --storage-class csi-hostpath --execute"),
            // The guardian's own image looks if that of the database cannot.
            format!("guardian migrate -n {name} {SET} --image pause:3.10 {UNISOLATED}"),
        ];
        for (count, command) in (1..).zip(commands_with_sandboxes(jobs.ns).into_iter().chain(others)) {
            assert_refused(&bucket.shell(&command).await?, HAD_FILES);
            assert_eq!(kept_claims(jobs.ns).await?.len(), count, "{command}");
        }
        for [namespace, claim, _] in kept_claims(jobs.ns).await? {
            let metadata = Kubectl { namespace }.get("pvc", &claim).await?["metadata"].take();
            assert!(metadata["deletionTimestamp"].is_null() && metadata["ownerReferences"].is_null(), "{metadata}");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_class_that_shows_its_single_folder_is_refused_before_any_claim_exists() -> Outcome {
    with_database("csi-one-folder", Some(json!({"subDir": "all"})), async |bucket, jobs| {
        let name = &jobs.ns.name;
        for flags in [&[][..], &["--snapshots"]] {
            let refused = guardian(&Vec::from_iter(jobs.schedule_command(flags).iter().map(String::as_str))).await?;
            assert_refused(&refused, "--proof-storage-class");
        }
        bucket.shell(&format!("guardian backup create -n {name} {SET}")).await?.ok()?;
        let in_job =
            format!("guardian restore time -n {name} {SET} --to-time latest --to earlier --secret {}/restic", bucket.ns.name);
        for command in commands_with_sandboxes(jobs.ns).into_iter().chain([in_job]) {
            assert_refused(&bucket.shell(&command).await?, "--storage-class");
        }
        assert!(kept_claims(jobs.ns).await?.is_empty());
        Ok(())
    })
    .await
}
