//! The main stories on a cluster where nothing is plentiful. Limits and delays cause the scarcity, and not the speed of the machine.
//!
//! | what is scarce | how |
//! |---|---|
//! | the database | It has 150m of CPU, 192 MiB, and a chart's default probes. |
//! | its volume | It is an ext4 of 512 MiB. A machine without loop devices gets a directory instead. |
//! | its namespace | The release fills a ResourceQuota and a LimitRange exactly. |
//! | its node | No CPU is left to request. The other nodes have room for copies. |
//! | the guardian | Its pods get no more CPU than they request. The API server answers them and the commands slowly. |

mod exchanges;
mod lease;
mod running_out;
mod scarcity;
mod slow_api;
mod updates;

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::path::Path;
use std::time::Duration;

use futures::FutureExt as _;
use guardian_e2e::{Done, Kubectl, Namespace, Outcome, eventually, guardian, namespace, restarts};
use serde_json::json;
use slow_api::SlowApi;

use crate::bucket::Bucket;
use crate::jobs::{Jobs, patiently};
use crate::upgrade_of_backups::{SET, sql};
use crate::{ALONE, expect};

const WITHIN: Duration = Duration::from_mins(25);
const API_DELAY: Duration = Duration::from_millis(250);
const POD: &str = "postgres-0";
/// Writes about 30 MB.
const FILL: &str = "create table orders (id int primary key, note text);
    insert into orders select id, repeat(md5(id::text), 30) from generate_series(1, 30000) id";
const DIGEST: &str = "select count(*), sum(hashtext(id || note)) from orders";

/// A PostgreSQL with data that is not guarded yet, on a tight cluster.
struct Tight<'t> {
    ns: &'t Namespace,
    bucket: &'t Bucket<'t>,
    api: &'t SlowApi,
}

async fn on_a_tight_cluster(story: impl AsyncFnOnce(&Tight<'_>) -> Outcome) -> Outcome {
    let _alone = ALONE.lock().await;
    let api = SlowApi::start(API_DELAY).await?;
    let run = namespace::not_enabled_within("bucket", WITHIN, async |home| {
        let bucket = &Bucket::start(home).await?;
        namespace::not_enabled_within("neighbour", WITHIN, async |neighbour| {
            namespace::not_enabled_within("tight", WITHIN, async |ns| {
                let tight = Tight { ns, bucket, api: &api };
                let (node, ()) = tokio::try_join!(tight.install(), scarcity::throttle_guardian(api.address))?;
                scarcity::guardian_has_not_restarted(ns).await?;
                scarcity::fill_node(neighbour, &node).await?;
                let outcome = Box::pin(story(&tight)).await;
                outcome.and(tight.remove_schedule().await)?;
                scarcity::guardian_has_not_restarted(ns).await
            })
            .await
        })
        .await
    });
    let ended = AssertUnwindSafe(Box::pin(run)).catch_unwind().await;
    let restored = scarcity::unthrottle_guardian().await;
    ended.unwrap_or_else(|panic| resume_unwind(panic)).and(restored)
}

impl Tight<'_> {
    /// Returns the database's node.
    async fn install(&self) -> Outcome<String> {
        let class = if Path::new("/dev/loop-control").exists() { "csi-ext4" } else { "csi-hostpath" };
        let release = include_str!("tight/release.yaml").replace("csi-ext4", class);
        // A new quota refuses everything until its use has been counted.
        eventually("the release is applied", async || self.ns.kubectl.with_input(&["apply", "-f", "-"], &release).await?.ok())
            .await?;
        let pod = patiently(async || self.ns.ready(POD).await).await?;
        sql(self.ns, "shop", FILL).await?;
        let quota = self.ns.kubectl.get("resourcequota", "team").await?;
        assert_eq!(quota["status"]["used"], quota["status"]["hard"]);
        Ok(pod.spec.and_then(|spec| spec.node_name).unwrap_or_default())
    }

    /// Runs a command for the database through the slow API server.
    #[expect(clippy::print_stdout, reason = "a failed test shows what each command has said")]
    async fn guardian(&self, command: &str, flags: &str) -> Outcome<Done> {
        let slow = format!("kubectl config view --flatten | sed 's|server: .*|server: https://{}|'", self.api.address);
        let command = format!("guardian {command} -n {} {SET} {flags}", self.ns.name);
        // That folder is removed with the end of the shell.
        let line = format!("config=$RESTIC_CACHE_DIR/kubeconfig; {slow} > \"$config\"; KUBECONFIG=$config {command}");
        let done = self.bucket.shell(&line).await?;
        println!("{command} took {:.0?}:\n{}{}", done.took, done.stdout, done.stderr);
        Ok(done)
    }

    fn jobs(&self) -> Jobs<'_> {
        Jobs { home: self.bucket.ns, ns: self.ns, set: SET }
    }

    async fn has_no_problem(&self) -> Outcome {
        eventually("status shows no problem", async || {
            let status = self.jobs().status().await?;
            expect(status["state"] == "Guarded" && status["problems"] == json!([]), &status.to_string())
        })
        .await?;
        expect(restarts(&self.ns.ready(POD).await?) == 0, "the database has crashed")
    }

    /// A schedule has objects outside of the test's namespaces.
    async fn remove_schedule(&self) -> Outcome {
        let command = self.jobs().schedule_command(&[]);
        let manifests = guardian(&Vec::from_iter(command.iter().map(String::as_str))).await?.stdout;
        let delete = ["delete", "--wait=false", "--ignore-not-found", "-f", "-"];
        Kubectl { namespace: String::new() }.with_input(&delete, &manifests).await.map(drop)
    }
}

#[tokio::test]
async fn alone_a_database_is_guarded_backed_up_and_restored() -> Outcome {
    on_a_tight_cluster(async |tight| {
        let Tight { ns, bucket, .. } = tight;
        let before = sql(ns, "shop", DIGEST).await?;
        // The quota has no room for the pod that tries the database's image before a restart.
        let flags = format!("--backup-secret {}/restic --skip-isolation-test --restart --accept-outage --yes", bucket.ns.name);
        let guarded = tight.guardian("guard", &flags).await?.ok()?;
        expect(guarded.stdout.contains(" restores: 30000 rows"), "no proof has found the rows")?;
        tight.has_no_problem().await?;

        sql(ns, "shop", "delete from orders where id % 10 = 0").await?;
        tight.guardian("restore dump", "--backup latest --replace --yes").await?.ok()?;
        assert_eq!(sql(ns, "shop", DIGEST).await?, before);
        tight.has_no_problem().await
    })
    .await
}
