//! The last release is replaced by this version under running pods, and comes back. Nothing restarts, nothing that one of them has stored
//! is lost on the other, and all hooks run with each runner under each controller.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::future::try_join;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use guardian_e2e::ledger::attempts;
use guardian_e2e::{
    Failure, Kubectl, Namespace, Outcome, application, container_id, eventually, guardian, guardian_at, installation, namespace,
    policy, restarts, uid, until,
};
use guardian_ledger::{HISTORY_KEY, Ledger, Verdict};
use guardian_objects::names;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod};
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};

use crate::{ALONE, every_webhook_writes, policy_text};

/// Two that hand the role over to each other, one that crashes, and one that stays as it is: after its start, the released controller hands no role over
/// while the readiness of all other pods has changed within two minutes.
const PODS: u32 = 4;
/// After the third crash of a pod, the kubelet waits 20 s before it starts the container again, and after the sixth 160 s.
const MOST_CRASHES: i32 = 3;
/// With incidents in more sets at a time, the API server can become so slow that a webhook lets an eviction pass without a switchover.
const AT_ONCE: usize = 2;
const PARTS: [&str; 3] = ["guardian-certs", "guardian-webhook", "guardian-controller"];
/// The test installs the guardian five times, and runs all hooks after most of them. A busy machine takes several times as long as an idle one.
const ALL: Duration = Duration::from_mins(15);

/// Each hook tells its name and reason, except `init`, which has none. The role is a file, so that the test decides when it moves.
const POLICY: &str = r#"members: true
role: {command: [sh, -c, 'cat /data/role 2> /dev/null || echo replica'], every: 1s}
hooks:
  init: {command: [sh, -c, 'echo "$GUARDIAN_HOOK" >> /data/told']}
  bootstrap: {command: [sh, -c, 'echo "$GUARDIAN_HOOK $GUARDIAN_REASON" >> /data/told; echo primary 1 > /data/role']}
  join: {command: [sh, -c, 'echo "$GUARDIAN_HOOK $GUARDIAN_REASON" >> /data/told']}
  rejoin: {command: [sh, -c, 'echo "$GUARDIAN_HOOK $GUARDIAN_REASON" >> /data/told']}
  postMortem: {command: [sh, -c, 'echo "$GUARDIAN_HOOK $GUARDIAN_REASON" >> /data/told']}
  preStop: {command: [sh, -c, 'echo "$GUARDIAN_HOOK $GUARDIAN_REASON" >> /data/told']}
  switchover: {command: [sh, -c, 'echo "$GUARDIAN_HOOK $GUARDIAN_REASON" >> /data/told; echo replica > /data/role'], target: "role:primary"}
"#;

/// A version of the guardian: its manifests, its command, and the image that it writes into templates.
pub(crate) struct Version {
    overlay: PathBuf,
    pub(crate) program: Option<PathBuf>,
    pub(crate) image: String,
}

impl Version {
    /// The last release, whose directory `e2e/released/build.sh` prints.
    pub(crate) fn released() -> Outcome<Self> {
        let missing = |_| Failure::Unexpected("GUARDIAN_RELEASED is not set: it is what e2e/released/build.sh prints".to_owned());
        let made = PathBuf::from(env::var("GUARDIAN_RELEASED").map_err(missing)?);
        Ok(Self {
            overlay: made.join("manifests/overlays/dev"),
            program: Some(made.join("guardian")),
            image: format!("localhost/stateful-guardian:{}", made.file_name().unwrap_or_default().display()),
        })
    }

    pub(crate) fn present() -> Self {
        let overlay = Path::new(env!("CARGO_MANIFEST_DIR")).join("../manifests/overlays/dev");
        Self { overlay, program: None, image: "localhost/stateful-guardian:dev".to_owned() }
    }

    pub(crate) async fn run(&self, arguments: &[&str]) -> Outcome<String> {
        let done = match &self.program {
            Some(program) => guardian_at(program, arguments).await?,
            None => guardian(arguments).await?,
        };
        Ok(done.ok()?.stdout)
    }

    /// Installs it as an administrator does, and waits until no other version runs, and one of its controllers leads.
    pub(crate) async fn install(&self) -> Outcome {
        let kubectl = Kubectl { namespace: installation() };
        kubectl.run(&["apply", "-k", &self.overlay.display().to_string()]).await?.ok()?;
        self.until_it_leads().await
    }

    pub(crate) async fn until_it_leads(&self) -> Outcome {
        let kubectl = Kubectl { namespace: installation() };
        for part in PARTS {
            kubectl.run(&["rollout", "status", "deployment", part, "--timeout=55s"]).await?.ok()?;
        }
        let client = Client::try_default().await.map_err(|e| Failure::NoCluster(Box::new(e)))?;
        let pods: Api<Pod> = Api::namespaced(client.clone(), &installation());
        let parts = ListParams::default().labels(&format!("app.kubernetes.io/name in ({})", PARTS.join(", ")));
        eventually("no other version runs", async || {
            let of = |pod: &Pod| pod.spec.as_ref().and_then(|spec| spec.containers.first()?.image.clone());
            match pods.list(&parts).await?.items.iter().find(|pod| of(pod).as_ref() != Some(&self.image)) {
                Some(pod) => Err(Failure::Unexpected(format!("{} has the image {:?}", pod.name_any(), of(pod)))),
                None => Ok(()),
            }
        })
        .await?;
        let leases: Api<Lease> = Api::namespaced(client, &installation());
        // The released controller hands no role over to a pod whose start it has not seen itself, so it has to lead before the sets are created.
        eventually("its controller leads", async || {
            let holder = leases.get("guardian-controller").await?.spec.and_then(|spec| spec.holder_identity);
            match pods.list(&parts).await?.items.iter().find(|pod| holder.as_ref() == Some(&pod.name_any())) {
                Some(_) => Ok(()),
                None => Err(Failure::Unexpected(format!("the Lease is held by {holder:?}"))),
            }
        })
        .await
    }
}

#[tokio::test]
async fn alone_an_upgrade_and_its_rollback_restart_no_pod_and_lose_nothing() -> Outcome {
    let _alone = ALONE.lock().await;
    let (released, present) = (Version::released()?, Version::present());
    let there_and_back =
        namespace::not_enabled_within("upgrade", ALL, async |ns| upgraded_and_rolled_back(ns, &released, &present).await).await;
    there_and_back.and(present.install().await) // for the tests after this one
}

/// A set, and the version of its latest primary.
type Made = (String, u32);

async fn upgraded_and_rolled_back(ns: &Namespace, released: &Version, present: &Version) -> Outcome {
    let mut sets: Vec<Made> = Vec::new();
    released.install().await?;
    released.run(&["enable", &ns.name, "--installation", &installation()]).await?;
    for (at, version) in [released, present].into_iter().enumerate() {
        if at > 0 {
            replaced(ns, version, &sets).await?;
        }
        // What one version approves has to count for the other too.
        ns.kubectl.apply_objects(&[policy("app", &policy_text(&format!("{POLICY}# edit {at}\n")), &[])]).await?;
        every_webhook_writes(ns, &version.image).await?;
        let set = format!("made-{at}");
        created(ns, &set).await?;
        sets.push((set, 1));
        every_hook_runs_in(ns, &mut sets).await?;
    }
    says_at_least_as_much(ns, present, released).await?;
    replaced(ns, released, &sets).await?;
    every_hook_runs_in(ns, &mut sets).await?;
    replaced(ns, present, &sets).await
}

async fn every_hook_runs_in(ns: &Namespace, sets: &mut [Made]) -> Outcome {
    sets.iter_mut().for_each(|(_, version)| *version += 1);
    stream::iter(&*sets).map(|(set, version)| every_hook_runs(ns, set, *version)).buffer_unordered(AT_ONCE).try_collect().await
}

async fn created(ns: &Namespace, set: &str) -> Outcome {
    ns.kubectl.apply_objects(&[application(set, PODS)]).await?;
    for ordinal in 0..PODS {
        let (pod, hook) = (format!("{set}-{ordinal}"), if ordinal == 0 { "bootstrap" } else { "join" });
        let ready = ns.ready(&pod).await?;
        ns.until_answered(set, &pod, &container_id(&ready), Verdict::Succeeded).await?;
        told(ns, &pod, &["init", &format!("{hook} FirstStart")]).await?;
    }
    Ok(())
}

/// Installs another version, and applies the sets again, as a pipeline does. Both leave everything as it is.
async fn replaced(ns: &Namespace, by: &Version, sets: &[Made]) -> Outcome {
    let names: Vec<&str> = sets.iter().map(|(set, _)| set.as_str()).collect();
    let before = State::of(ns, &names).await?;
    by.install().await?;
    every_webhook_writes(ns, &by.image).await?;
    let again: Vec<Value> = sets.iter().map(|(set, _)| application(set, PODS)).collect();
    ns.kubectl.apply_objects(&again).await?;
    before.assert_is_kept_in(&State::of(ns, &names).await?);
    Ok(())
}

/// What has to stay when the guardian changes.
pub(crate) struct State {
    /// The UID and the container of each pod.
    pods: BTreeMap<String, [String; 2]>,
    /// The pod that the test itself has caused to be replaced.
    replaced_pod: Option<String>,
    templates: BTreeMap<String, Value>,
    /// The marks of the PVCs.
    members: BTreeMap<String, Option<String>>,
    histories: BTreeMap<String, BTreeSet<String>>,
}

impl State {
    pub(crate) fn forget_pod(&mut self, name: &str) {
        self.pods.remove(name);
        self.replaced_pod = Some(name.to_owned());
    }

    pub(crate) fn assert_is_kept_in(&self, after: &Self) {
        let mut pods = after.pods.clone();
        pods.retain(|name, _| self.replaced_pod.as_ref() != Some(name));
        assert_eq!((&pods, &after.templates, &after.members), (&self.pods, &self.templates, &self.members));
        for (set, lines) in &self.histories {
            assert!(after.histories[set].is_superset(lines), "{set} has lost a part of its history");
        }
    }

    pub(crate) async fn of(ns: &Namespace, sets: &[&str]) -> Outcome<Self> {
        let (mut templates, mut histories) = (BTreeMap::new(), BTreeMap::new());
        for &set in sets {
            templates.insert(set.to_owned(), ns.kubectl.get("statefulset", set).await?["spec"]["template"].take());
            let data = ns.api::<ConfigMap>().get(&guardian_ledger::name_for(set)).await?.data.unwrap_or_default();
            Ledger::read(&data).map_err(|error| Failure::Unexpected(error.to_string()))?;
            histories.insert(set.to_owned(), data[HISTORY_KEY].lines().map(str::to_owned).collect());
        }
        // A drill deletes this pod soon after its start.
        let lasting = ListParams::default().fields("metadata.name!=guardian-drill-isolation-test");
        let pods = ns.api::<Pod>().list(&lasting).await?.items;
        let volumes = ns.api::<PersistentVolumeClaim>().list(&ListParams::default()).await?.items;
        let mark = |volume: &PersistentVolumeClaim| volume.annotations().get(names::MEMBER).cloned();
        Ok(Self {
            pods: pods.iter().map(|pod| (pod.name_any(), [uid(pod), container_id(pod)])).collect(),
            replaced_pod: None,
            templates,
            members: volumes.iter().map(|volume| (volume.name_any(), mark(volume))).collect(),
            histories,
        })
    }
}

/// Kills the server of the third pod, and evicts the primary, whose role the replica takes over with this version. The first pod has version 1.
async fn every_hook_runs(ns: &Namespace, set: &str, version: u32) -> Outcome {
    let pods = ns.api::<Pod>();
    let [primary, replica] = if version.is_multiple_of(2) { [0, 1] } else { [1, 0] }.map(|ordinal| format!("{set}-{ordinal}"));
    let third = format!("{set}-2");
    until(&pods, &primary, "it has the role", |pod| match pod.labels().get(names::ROLE).map(String::as_str) {
        Some("primary") => Ok(()),
        other => Err(format!("{other:?}")),
    })
    .await?;

    end_back_off(ns, set, &third).await?;
    let back = ns.kill_server(&third).await?;
    ns.until_answered(set, &third, &container_id(&back), Verdict::Succeeded).await?;
    told(ns, &third, &["postMortem Crash", "rejoin Crash"]).await?;

    let before = pods.get(&primary).await?;
    let earlier = attempts(&ns.ledger(set).await?, "switchover", &primary).len();
    // As `kubectl drain` does, it asks again until the role has moved.
    let evicted = eventually("the former primary is evicted", async || ns.evict(&primary, "", &json!({})).await?.ok());
    let moved = async {
        ns.until_ledger(set, "the switchover has succeeded", |ledger| {
            match attempts(ledger, "switchover", &primary).get(earlier) {
                Some(run) if run.verdict == Verdict::Succeeded => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })
        .await?;
        ns.kubectl.exec(&replica, &["sh", "-c", &format!("echo primary {version} > /data/role")]).await
    };
    try_join(evicted, moved).await?;
    let after = ns.replaced(&before).await?;
    ns.until_answered(set, &primary, &container_id(&after), Verdict::Succeeded).await?;
    told(ns, &primary, &["switchover Drained", "preStop Drain", "init", "rejoin Drained"]).await?;
    knows_its_peer(ns, &replica, &after).await
}

/// Replaces a pod that has crashed often, because the kubelet doubles its pause after each crash. The new pod has the same template.
async fn end_back_off(ns: &Namespace, set: &str, pod: &str) -> Outcome {
    let crashed = ns.api::<Pod>().get(pod).await?;
    if restarts(&crashed) >= MOST_CRASHES {
        ns.kubectl.run(&["delete", "pod", pod, "--wait=false"]).await?.ok()?;
        let new = ns.replaced(&crashed).await?;
        ns.until_answered(set, pod, &container_id(&new), Verdict::Succeeded).await?;
        ns.kubectl.exec(pod, &["rm", "/data/told"]).await?;
    }
    Ok(())
}

/// Compares what the hooks have told since the last time, and forgets it. So it also shows a hook that ran without need.
async fn told(ns: &Namespace, pod: &str, expected: &[&str]) -> Outcome {
    let told = ns.kubectl.exec(pod, &["sh", "-c", "cat /data/told; rm /data/told"]).await?;
    // It waits half a second for its reason, which a busy machine can exceed.
    let told = told.replace("preStop Unknown", "preStop Drain");
    assert_eq!(told.lines().collect::<Vec<_>>(), expected, "{pod}");
    Ok(())
}

/// Waits until a pod's file of members has the new address of the other.
async fn knows_its_peer(ns: &Namespace, pod: &str, peer: &Pod) -> Outcome {
    let address = json!(peer.status.as_ref().and_then(|status| status.pod_ip.clone()));
    eventually("the other pod's address is known", async || {
        let members: Value = serde_json::from_str(&ns.kubectl.exec(pod, &["cat", "/guardian/members.json"]).await?)?;
        let known = members["members"].as_array().into_iter().flatten().any(|member| member["ip"] == address);
        if known { Ok(()) } else { Err(Failure::Unexpected(format!("no {address} in {members}"))) }
    })
    .await
}

/// Whatever the released commands tell scripts about this namespace, today's do too, under the same keys.
async fn says_at_least_as_much(ns: &Namespace, present: &Version, released: &Version) -> Outcome {
    for command in [&["status"][..], &["history", "made-0"], &["explain", "made-0"]] {
        let arguments = [command, &["-n", &ns.name, "-o", "json"]].concat();
        let before: Value = serde_json::from_str(&released.run(&arguments).await?)?;
        let now: Value = serde_json::from_str(&present.run(&arguments).await?)?;
        let gone: Vec<String> = keys(&before, "").difference(&keys(&now, "")).cloned().collect();
        assert!(gone.is_empty(), "`guardian {}` no longer has {gone:?}", command.join(" "));
    }
    Ok(())
}

/// The path of every key of a document, without the places in lists. A part of a template, as it is before or after a change, is a value.
fn keys(value: &Value, path: &str) -> BTreeSet<String> {
    match value {
        Value::Object(members) => members
            .iter()
            .flat_map(|(key, value)| {
                let path = format!("{path}.{key}");
                let inner = if matches!(key.as_str(), "before" | "after") { BTreeSet::new() } else { keys(value, &path) };
                inner.into_iter().chain([path])
            })
            .collect(),
        Value::Array(items) => items.iter().flat_map(|item| keys(item, path)).collect(),
        _ => BTreeSet::new(),
    }
}
