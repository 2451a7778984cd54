//! Databases with the policies of `examples/`, in everything that happens to their members. Somebody writes all the time: no acknowledged write is lost,
//! every member has all of them, and the members are the pods.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use guardian_e2e::{Failure, Namespace, Outcome, Signal, eventually, example, guardian, installation, manifest, namespace};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::ListParams;
use serde_json::{Value, json};

/// What a set of three members has to survive.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Incident {
    /// Its server is killed.
    Killed(u32),
    /// As `kubectl drain` does it.
    Evicted(u32),
    /// Its server keeps its sockets, and answers nothing.
    Hangs(u32),
    AllDeleted,
    ImageChanged,
    /// To the fewest members that the policy allows. If these are three, to four and back.
    ScaledInAndOut,
    ShutDownAndStarted,
    /// The volumes of these members are lost, and their pods are deleted.
    VolumesLost(&'static [u32]),
    /// All pods are deleted, and one has lost its volume.
    AllDeletedAndVolumeLost(u32),
    /// A snapshot takes the place of the volume of this member, while the others have gone on.
    VolumeRestored(u32),
}

use Incident::{
    AllDeleted, AllDeletedAndVolumeLost, Evicted, Hangs, ImageChanged, Killed, ScaledInAndOut, ShutDownAndStarted,
    VolumeRestored, VolumesLost,
};

const RESTARTS: [Incident; 3] = [Killed(0), Evicted(0), ScaledInAndOut];
const OUTAGES: [Incident; 3] = [ShutDownAndStarted, ImageChanged, AllDeleted];
const LOSSES: [Incident; 4] = [VolumesLost(&[2]), VolumeRestored(0), AllDeletedAndVolumeLost(0), VolumesLost(&[0, 2])];

/// What a database needs for these tests.
struct Engine {
    /// The name of its folder in `examples/`.
    example: &'static str,
    /// Another name of its image.
    other_image: &'static str,
    restored: Restored,
    /// What is left out.
    without: &'static [Incident],
}

impl Engine {
    /// Its `test.sh`: functions for a shell in its image. `put N` writes a number, from any pod, and succeeds once the write is acknowledged; the first ones may
    /// fail to create what they write to. `numbers` prints all that a member has, and `members` the names of the members that vote, one a line.
    /// `use_new_member` gives data to a fourth member.
    fn commands(&self) -> Outcome<String> {
        manifest(&format!("../../engines/{}/tests/workload.sh", self.example))
    }
}

/// How pods start on restored volumes.
#[derive(Clone, Copy, PartialEq)]
enum Restored {
    ByItself,
    /// Somebody has to say first whose data it is, because the policy has hooks for the creation of a cluster.
    OnceAdopted,
}

/// Each engine has a test for each list of incidents, because together they would take too long.
macro_rules! engines {
    ($($module:ident: $example:literal, $other_image:literal, $restored:ident, without [$($incident:ident $(($argument:expr))?),*] $(, $copied:ident)?;)*) => {$(
        mod $module {
            use super::{Engine, LOSSES, OUTAGES, Outcome, RESTARTS, Restored, survives};

            pub(super) const ENGINE: Engine = Engine {
                example: $example,
                other_image: $other_image,
                restored: Restored::$restored,
                without: &[$(super::Incident::$incident $(($argument))?),*],
            };

            #[tokio::test]
            async fn loses_no_write_when_members_restart_leave_and_return() -> Outcome {
                survives(&ENGINE, "restarts", &RESTARTS).await
            }

            #[tokio::test]
            async fn loses_no_write_when_all_members_restart() -> Outcome {
                survives(&ENGINE, "outages", &OUTAGES).await
            }

            #[tokio::test]
            async fn loses_no_write_when_volumes_are_lost() -> Outcome {
                survives(&ENGINE, "losses", &LOSSES).await
            }

            $(mod $copied {
                #[tokio::test]
                async fn loses_no_write_and_leaves_the_original_alone() -> super::Outcome {
                    super::super::is_copied(&super::ENGINE).await
                }
            })?
        }
    )*};
}

// The line `# row:` of each `examples/*/test.sh`, as `build.rs` collects them. `copied`: a snapshot of it can be restored under another name.
// With a line `# slow:`, its tests are left to `make engines`.
include!(concat!(env!("OUT_DIR"), "/engines.rs"));

#[tokio::test]
async fn postgres_loses_no_write_when_a_replica_takes_over_from_a_primary_that_hangs() -> Outcome {
    survives(&postgres::ENGINE, "failover", &[Hangs(0)]).await
}

/// Its replicas have each write a moment after the client has its answer, and the next write comes 0.1 s later.
#[tokio::test]
async fn redis_loses_no_write_when_a_replica_takes_over_from_a_primary_that_hangs() -> Outcome {
    survives(&redis_failover::ENGINE, "failover", &[Hangs(0)]).await
}

/// Longer than other tests: a new member copies all data, and three members come back one after the other.
const WITHIN: Duration = Duration::from_secs(580);

#[expect(clippy::print_stdout, reason = "the table of `make engines`")]
async fn survives(engine: &Engine, what: &str, incidents: &[Incident]) -> Outcome {
    let name = format!("{}-{what}", engine.example);
    namespace::enabled_within(&name, WITHIN, async |ns| {
        let cluster = Cluster::start(ns, engine).await?;
        for incident in incidents.iter().filter(|incident| !engine.without.contains(incident)) {
            let (before, began) = (cluster.acknowledged().await?, Instant::now());
            let told = |failure| Failure::Unexpected(format!("after {incident:?}: {failure}"));
            cluster.suffer(*incident).await.map_err(told)?;
            cluster.is_whole(3).await.map_err(told)?;
            let (took, pause) = (began.elapsed().as_secs(), cluster.longest_pause(before).await?);
            println!("| {} | {incident:?} | whole after {took} s | {pause:.1} s without a write |", engine.example);
        }
        Ok(())
    })
    .await
}

/// The network of the test cluster enforces no NetworkPolicies, so the copy could reach the original.
async fn is_copied(engine: &Engine) -> Outcome {
    namespace::enabled_within(&format!("{}-copied", engine.example), WITHIN, async |ns| {
        let cluster = Cluster::start(ns, engine).await?;
        let before = cluster.acknowledged().await?;
        let (at, to, set) = (ns.name.as_str(), "copy", cluster.set.as_str());
        let done = guardian(&["snapshot", "-n", at, set, "--installation", &installation(), "-o", "json"]).await?.json()?;
        let from = done["name"].as_str().unwrap_or_default();
        let manifests = guardian(&["restore", "-n", at, set, "--from", from, "--to", to]).await?.ok()?.stdout;
        ns.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
        if engine.restored == Restored::OnceAdopted {
            eventually("its data is a new cluster's", async || guardian(&["adopt", "-n", at, to, "--new", "--yes"]).await?.ok())
                .await?;
        }
        let copy = Cluster { ns, engine, set: to.to_owned(), container: cluster.container.clone() };
        copy.has(3).await?;
        let now = cluster.acknowledged().await?;
        for ordinal in 0..3 {
            let there = copy.numbers(&copy.pod(ordinal)).await?;
            let lost: Vec<u64> = (0..=before).filter(|n| !there.contains(n)).collect();
            if !lost.is_empty() || there.contains(&now) {
                let found =
                    format!("{} lacks {lost:?} of {before}, or has {now}, which was written later: {there:?}", copy.pod(ordinal));
                return Err(Failure::Unexpected(found));
            }
        }
        cluster.is_whole(3).await
    })
    .await
}

/// A database that somebody writes to.
struct Cluster<'a> {
    ns: &'a Namespace,
    engine: &'a Engine,
    /// The name of its StatefulSet.
    set: String,
    container: String,
}

impl<'a> Cluster<'a> {
    async fn start(ns: &'a Namespace, engine: &'a Engine) -> Outcome<Self> {
        let folder = |file: &str| example(&format!("../{}/{file}.yaml", engine.example));
        // The short form, as users get it.
        let policy = guardian(&["new", "--for", engine.example]).await?.ok()?.stdout;
        ns.kubectl.with_input(&["apply", "-f", "-"], &policy).await?.ok()?;
        ns.kubectl.apply(&folder("statefulset")).await?;
        let sets = ns.api::<StatefulSet>().list(&ListParams::default()).await?.items;
        let containers = |set: &StatefulSet| set.spec.as_ref()?.template.spec.as_ref()?.containers.first().cloned();
        let (set, container) = (sets.first().map(ResourceExt::name_any), sets.first().and_then(containers));
        let (Some(set), Some(container)) = (set, container) else {
            return Err(Failure::Unexpected(format!("no StatefulSet in {}", engine.example)));
        };
        // Each number is written until that is acknowledged, and only then printed. The pauses leave the processors to the database.
        let write = "n=0; while :; do until put $n > /dev/null 2>&1; do sleep 0.1; done; echo $n; n=$((n + 1)); sleep 0.1; done";
        let writer = json!({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "writer"},
            "spec": {
                "terminationGracePeriodSeconds": 0,
                "containers": [{
                    "name": "writer",
                    "image": container.image,
                    "command": ["sh", "-c", format!("{}{write}", engine.commands()?)],
                }],
            },
        });
        ns.kubectl.apply_objects(&[writer]).await?;
        let cluster = Self { ns, engine, set, container: container.name };
        cluster.is_whole(3).await?;
        Ok(cluster)
    }

    async fn suffer(&self, incident: Incident) -> Outcome {
        let Self { ns, engine, set, container } = self;
        match incident {
            Killed(ordinal) => ns.kill_server(&self.pod(ordinal)).await.map(drop),
            Evicted(ordinal) => {
                let before = ns.api::<Pod>().get(&self.pod(ordinal)).await?;
                eventually("the pod is evicted", async || ns.evict(&self.pod(ordinal), "", &json!({})).await?.ok()).await?;
                ns.replaced(&before).await.map(drop)
            }
            Hangs(ordinal) => {
                let before = ns.api::<Pod>().get(&self.pod(ordinal)).await?;
                ns.signal(&before, Signal::Stop).await?;
                let said = format!("has taken over from {}", self.pod(ordinal));
                ns.until_ledger(set, &said, |ledger| match ledger.records().any(|record| record.message.contains(&said)) {
                    true => Ok(()),
                    false => Err(format!("{:?}", ledger.state.outage)),
                })
                .await?;
                ns.replaced(&before).await.map(drop)
            }
            AllDeleted => self.lose(&[], &[0, 1, 2]).await,
            AllDeletedAndVolumeLost(ordinal) => self.lose(&[ordinal], &[0, 1, 2]).await,
            VolumesLost(ordinals) => self.lose(ordinals, ordinals).await,
            VolumeRestored(ordinal) => self.restore(&self.pod(ordinal)).await,
            ImageChanged => {
                let image = format!("{container}={}", engine.other_image);
                ns.kubectl.run(&["set", "image", &format!("statefulset/{set}"), &image]).await?.ok().map(drop)
            }
            ScaledInAndOut => {
                let policy = manifest(&format!("../{}/policy.yaml", engine.example))?;
                if policy.contains("minReplicas: 3") {
                    self.scale(4).await?;
                    self.has(4).await?;
                    self.ask(&self.pod(0), "use_new_member").await?;
                    return self.scale(3).await;
                }
                let fewest = if policy.contains("minReplicas: 2") { 2 } else { 1 };
                if fewest > 1 && self.scale(1).await.is_ok() {
                    return Err(Failure::Unexpected("one pod alone is left, which acknowledges no write".to_owned()));
                }
                self.scale(fewest).await?;
                self.is_whole(fewest).await?;
                self.scale(3).await
            }
            ShutDownAndStarted => {
                self.scale(0).await?;
                self.has(0).await?;
                self.scale(3).await
            }
        }
    }

    fn pod(&self, ordinal: u32) -> String {
        format!("{}-{ordinal}", self.set)
    }

    /// Deletes the PVCs of some members, and the pods of some.
    async fn lose(&self, volumes: &[u32], pods: &[u32]) -> Outcome {
        let api = self.ns.api::<Pod>();
        for ordinal in volumes {
            let claim = format!("data-{}", self.pod(*ordinal));
            self.ns.kubectl.run(&["delete", "persistentvolumeclaim", &claim, "--wait=false"]).await?.ok()?;
        }
        let names: Vec<String> = pods.iter().map(|ordinal| self.pod(*ordinal)).collect();
        let mut before = Vec::new();
        for name in &names {
            before.push(api.get(name).await?);
        }
        let delete = ["delete", "pod", "--wait=false"].into_iter().chain(names.iter().map(String::as_str));
        self.ns.kubectl.run(&delete.collect::<Vec<_>>()).await?.ok()?;
        for pod in &before {
            self.ns.replaced(pod).await?;
        }
        Ok(())
    }

    /// Replaces the volume of a pod by a snapshot that is older than the last writes.
    async fn restore(&self, pod: &str) -> Outcome {
        let Self { ns, engine, set, .. } = self;
        let (at, claim) = (ns.name.as_str(), format!("data-{pod}"));
        guardian(&["snapshot", "-n", at, set, "--installation", &installation()]).await?.ok()?;
        let before = self.acknowledged().await?;
        let snapshots = ns.kubectl.run(&["get", "volumesnapshots", "-o", "json"]).await?.json()?;
        let of_claim = |snapshot: &&Value| snapshot["spec"]["source"]["persistentVolumeClaimName"] == claim.as_str();
        let snapshot = snapshots["items"].as_array().into_iter().flatten().find(of_claim);
        let source = json!({
            "apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": snapshot.map(|found| &found["metadata"]["name"]),
        });
        let mut spec = ns.kubectl.get("persistentvolumeclaim", &claim).await?["spec"].take();
        spec["dataSource"] = source;
        spec["volumeName"] = Value::Null;
        eventually("others have gone on", async || match self.acknowledged().await? {
            now if now > before + 10 => Ok(()),
            now => Err(Failure::Unexpected(format!("{now} writes were acknowledged"))),
        })
        .await?;
        // While the StatefulSet is there, its controller creates an empty volume first.
        ns.kubectl.run(&["delete", "statefulset", set, "--cascade=orphan"]).await?.ok()?;
        ns.kubectl.run(&["delete", &format!("persistentvolumeclaim/{claim}"), &format!("pod/{pod}")]).await?.ok()?;
        let restored = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": claim}, "spec": spec});
        ns.kubectl.apply_objects(&[restored]).await?;
        ns.kubectl.apply(&example(&format!("../{}/statefulset.yaml", engine.example))).await?;
        if engine.restored == Restored::OnceAdopted {
            // Its data is brought up to date before anybody is asked about it.
            ns.until_event(set, "Warning", "check the data").await?;
            guardian(&["adopt", "-n", at, set, "--bootstrapped", "--yes"]).await?.ok()?;
        }
        Ok(())
    }

    async fn scale(&self, replicas: u32) -> Outcome {
        let count = format!("--replicas={replicas}");
        self.ns.kubectl.run(&["scale", "statefulset", &self.set, &count]).await?.ok().map(drop)
    }

    /// Waits until the StatefulSet has this number of pods, and all are ready.
    async fn has(&self, replicas: u32) -> Outcome {
        guardian_e2e::until(&self.ns.api::<StatefulSet>(), &self.set, &format!("it has {replicas} pods"), |set| {
            let wanted = set.spec.as_ref().and_then(|spec| spec.replicas);
            let status = set.status.clone().unwrap_or_default();
            let is_there = [wanted, Some(status.replicas)].iter().all(|count| *count == i32::try_from(replicas).ok());
            if is_there { Ok(()) } else { Err(format!("{wanted:?} wanted, {status:?}")) }
        })
        .await?;
        // Where members copy data one after the other, each of them may take as long as a whole set elsewhere.
        for _ in 1..replicas {
            if self.ns.settled(&self.set).await.is_ok() {
                return Ok(());
            }
        }
        self.ns.settled(&self.set).await.map(drop)
    }

    /// Waits until all members are back, and can write. Then they are the pods, and each has every write that was acknowledged.
    async fn is_whole(&self, replicas: u32) -> Outcome {
        self.has(replicas).await?;
        let before = self.acknowledged().await.unwrap_or_default();
        let acknowledged = eventually("somebody can write", async || match self.acknowledged().await? {
            now if now > before => Ok(now),
            now => Err(Failure::Unexpected(format!("{now} writes were acknowledged"))),
        })
        .await?;
        let pods: BTreeSet<String> = (0..replicas).map(|ordinal| self.pod(ordinal)).collect();
        eventually("the members are the pods", async || {
            let members: BTreeSet<String> = self.ask(&self.pod(0), "members").await?.into_iter().collect();
            if members == pods { Ok(()) } else { Err(Failure::Unexpected(format!("the members are {members:?}"))) }
        })
        .await?;
        for pod in &pods {
            let there = self.numbers(pod).await?;
            let lost: Vec<u64> = (0..=acknowledged).filter(|n| !there.contains(n)).collect();
            if !lost.is_empty() {
                return Err(Failure::Unexpected(format!("{pod} lacks {lost:?} of {acknowledged} acknowledged writes")));
            }
        }
        Ok(())
    }

    /// Those that a member has.
    async fn numbers(&self, pod: &str) -> Outcome<BTreeSet<u64>> {
        Ok(self.ask(pod, "numbers").await?.iter().flat_map(|line| line.parse()).collect())
    }

    /// The last number that was acknowledged.
    async fn acknowledged(&self) -> Outcome<u64> {
        let log = self.ns.kubectl.run(&["logs", "writer", "--tail=1"]).await?.ok()?.stdout;
        log.trim().parse().map_err(|_| Failure::Unexpected(format!("the writer says: {log}")))
    }

    /// The longest time between two acknowledged writes from this number on, in seconds.
    async fn longest_pause(&self, from: u64) -> Outcome<f64> {
        let log = self.ns.kubectl.run(&["logs", "writer", "--timestamps"]).await?.ok()?.stdout;
        let lines = log.lines().filter_map(|line| line.split_once(' ')).skip_while(|(_, number)| number.parse() != Ok(from));
        let times: Vec<Timestamp> = lines.flat_map(|(time, _)| time.parse()).collect();
        Ok(times.iter().zip(times.iter().skip(1)).map(|(one, next)| next.duration_since(*one).as_secs_f64()).fold(0.0, f64::max))
    }

    async fn ask(&self, pod: &str, command: &str) -> Outcome<Vec<String>> {
        let script = format!("{}{command}", self.engine.commands()?);
        let said = self.ns.kubectl.run(&["exec", pod, "-c", &self.container, "--", "sh", "-c", &script]).await?.ok()?.stdout;
        Ok(said.lines().map(str::to_owned).collect())
    }
}
