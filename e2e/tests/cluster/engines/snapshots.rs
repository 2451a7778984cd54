//! Snapshots of a database are restored while the clients of a drill write to it.

use guardian_e2e::{Failure, Namespace, Outcome, Violation, eventually, guardian, installation, until_gone};
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use serde_json::{Value, json};

use super::Engine;

async fn take_snapshot(ns: &Namespace, set: &str) -> Outcome<String> {
    let done = guardian(&["snapshot", "-n", &ns.name, set, "--installation", &installation(), "-o", "json"]).await?.json()?;
    Ok(done["name"].as_str().unwrap_or_default().to_owned())
}

/// Replaces the volume of the first pod by a snapshot that is older than the last writes.
pub(super) async fn restore_first_volume(ns: &Namespace, engine: &Engine) -> Outcome {
    let (set, pod) = (engine.set, format!("{}-0", engine.set));
    // A drill gives its PVCs names of their own.
    let path = "-o=jsonpath={.spec.volumes[*].persistentVolumeClaim.claimName}";
    let claim = ns.kubectl.run(&["get", "pod", &pod, path]).await?.ok()?.stdout;
    take_snapshot(ns, set).await?;
    let snapshots = ns.kubectl.run(&["get", "volumesnapshots", "-o", "json"]).await?.json()?;
    let of_claim = |snapshot: &&Value| snapshot["spec"]["source"]["persistentVolumeClaimName"] == claim.as_str();
    let snapshot = snapshots["items"].as_array().into_iter().flatten().find(of_claim).map(|found| &found["metadata"]["name"]);
    let mut spec = ns.kubectl.get("persistentvolumeclaim", &claim).await?["spec"].take();
    spec["dataSource"] = json!({"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": snapshot});
    spec["volumeName"] = Value::Null;
    let mut same_set = ns.kubectl.get("statefulset", set).await?;
    same_set["metadata"] = json!({"name": set, "labels": same_set["metadata"]["labels"]});
    ns.writes_go_on(Namespace::CLIENTS, 10).await?;
    // While the StatefulSet is there, its controller creates an empty volume first.
    ns.kubectl.run(&["delete", "statefulset", set, "--cascade=orphan"]).await?.ok()?;
    ns.delete_volume(&claim).await?;
    ns.kubectl.run(&["delete", "pod", &pod, "--wait=false"]).await?.ok()?;
    until_gone(&ns.api::<PersistentVolumeClaim>(), &claim).await?;
    let restored = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": claim}, "spec": spec});
    ns.kubectl.apply_objects(&[restored, same_set]).await?;
    if engine.needs_adoption {
        // Its data is brought up to date before anybody is asked about it.
        ns.until_event(set, "Warning", "check the data").await?;
        guardian(&["adopt", "-n", &ns.name, set, "--bootstrapped", "--yes"]).await?.ok()?;
    }
    Ok(())
}

/// Starts a copy from a snapshot. It must have the writes before that, and no later ones. The network of the test cluster enforces no
/// NetworkPolicies, so the copy could reach the original.
pub(super) async fn start_copy(ns: &Namespace, engine: &Engine) -> Outcome {
    let (at, before) = (ns.name.as_str(), ns.acknowledged(Namespace::CLIENTS).await?);
    let from = take_snapshot(ns, engine.set).await?;
    let manifests =
        guardian(&["restore", "snapshot", "-n", at, engine.set, "--from", &from, "--to", "copy", "--skip-isolation-test"])
            .await?
            .ok()?
            .stdout;
    let until_now = ns.acknowledged(Namespace::CLIENTS).await?;
    ns.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
    if engine.needs_adoption {
        let adopt = async || guardian(&["adopt", "-n", at, "copy", "--new", "--yes"]).await?.ok();
        eventually("its data is a new cluster's", adopt).await?;
    }
    // Members copy data one after the other, so each of them may take as long as a whole set elsewhere.
    if ns.settled("copy").await.is_err() {
        ns.settled("copy").await?;
    }
    let now = ns.acknowledged(Namespace::CLIENTS).await?;
    let latest =
        now.difference(&until_now).last().ok_or_else(|| Failure::Unexpected("the original gets no writes".to_owned()))?;
    for member in ["copy-0", "copy-1", "copy-2"].map(str::to_owned) {
        let mut stored = ns.numbers(&member).await?;
        // A replica may be ready a moment before it has replayed everything.
        if !before.is_subset(&stored) {
            ns.writes_go_on(Namespace::CLIENTS, 50).await?;
            stored = ns.numbers(&member).await?;
        }
        if !before.is_subset(&stored) {
            return Err(Violation::LostWrite { member, lost: before.difference(&stored).copied().collect() }.into());
        }
        if stored.contains(latest) {
            return Err(Failure::Unexpected(format!("{member} has {latest}, which was written to the original later")));
        }
    }
    Ok(())
}
