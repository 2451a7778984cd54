//! Gives the runner to a pod that is guarded in place, and takes everything back from it.

use std::collections::{BTreeMap, BTreeSet};

use guardian_admission::in_place;
use guardian_hook::protocol::{self, SPEC_VARIABLE};
use guardian_ledger::copied_runners::{CopiedRunner, CopiedRunners, CopyState, RunnerPlace};
use guardian_ledger::version;
use guardian_objects::{Pod, names};
use kube::api::{ApiResource, DynamicObject, Patch, PatchParams};
use kube::{Api, Client};
use serde_json::{Value, json};

use crate::clock::Clock;
use crate::runner::{Exec, ExecError, Installation, Installed, Removal};
use crate::{call, errors};

/// A pod of a StatefulSet.
#[expect(missing_docs, reason = "the fields are names in Kubernetes")]
pub struct Target {
    pub namespace: String,
    pub set: String,
    pub pod: String,
    pub pod_uid: String,
}

/// The runner's program, and the way into the pods.
pub struct Runner<'a> {
    /// The API server.
    pub client: &'a Client,
    /// The way into the containers.
    pub exec: &'a dyn Exec,
    /// The bytes of the runner. They are empty if the controller has not found its file.
    pub program: &'a [u8],
    /// The clock.
    pub clock: &'a Clock,
}

impl Runner<'_> {
    /// Copies the runner into those of these containers that still need it, and records each copy in the pod's annotation.
    /// The `vanished` containers get a copy although the annotation has one.
    ///
    /// # Errors
    /// If the API server or a container cannot be reached. That a container cannot take the runner is no error, but a record.
    pub async fn copy(&self, target: &Target, containers: &[String], vanished: &BTreeSet<String>) -> Result<(), String> {
        let api = pods(self.client, &target.namespace);
        let Some(pod) = read(&api, &target.pod).await?.filter(|pod| pod.uid() == target.pod_uid) else { return Ok(()) };
        let mut copies = CopiedRunners::of(&pod);
        for container in containers {
            let now = self.clock.now();
            let Some(mut copy) = copies.begin(&pod, container, version::PRESENT, now) else { continue };
            // The watch may not have shown the result of the last job yet.
            let is_due = copies.due(container, &copy.container_id, version::PRESENT).is_some_and(|due| due <= now);
            if !is_due && !vanished.contains(container) {
                continue;
            }
            if copy.state == CopyState::Begun {
                copies.0.insert(container.clone(), copy.clone());
                record(&api, &pod, &copies).await?;
                self.install(target, &pod, container, &mut copy).await.map_err(|error| errors::chain(&error))?;
            }
            copies.0.insert(container.clone(), copy);
            record(&api, &pod, &copies).await?;
        }
        Ok(())
    }

    /// Tries the folder of the earlier copy, and then a new one in each possible place.
    async fn install(&self, target: &Target, pod: &Pod, container: &str, copy: &mut CopiedRunner) -> Result<(), ExecError> {
        if self.program.is_empty() {
            copy.state = CopyState::Failed("the controller's image lacks the runner".to_owned());
            return Ok(());
        }
        let env = &variables(target, pod);
        let shell = in_place::shell_for(pod.spec().container(container));
        let name = format!(".guardian-{:012x}", fastrand::u64(..1 << 48));
        let in_parent =
            |parent: String| RunnerPlace { folder: format!("{}/{name}", parent.trim_end_matches('/')), shell: shell.to_owned() };
        let new_places = in_place::parent_folders(pod.template_of_pods(), container).into_iter().map(in_parent);
        let earlier = copy.place.take().map(|place| (place, false));
        let mut reasons = Vec::new();
        for (place, is_new) in earlier.into_iter().chain(new_places.map(|place| (place, true))) {
            let container = (target.namespace.as_str(), pod.name(), container);
            match self.exec.install(&Installation { container, place: &place, is_new, env, runner: self.program }).await? {
                Installed::Works => {
                    copy.state = CopyState::Done;
                    copy.place = Some(place);
                    return Ok(());
                }
                Installed::Nowhere(why) => {
                    copy.state = CopyState::Failed(why);
                    return Ok(());
                }
                Installed::NotThere(why) if is_new => reasons.push(why),
                Installed::NotThere(_) => {}
            }
        }
        let reasons = if reasons.is_empty() { "it has no writable one".to_owned() } else { reasons.join(", ") };
        copy.state = CopyState::Failed(format!("no folder can hold the runner: {reasons}"));
        Ok(())
    }
}

/// What the runner's command `install` gets from the init container in a pod that has one.
fn variables(target: &Target, pod: &Pod) -> BTreeMap<&'static str, String> {
    let spec = protocol::Installed {
        format: 1,
        service: pod.spec().subdomain().to_owned(),
        set: target.set.clone(),
        hooks: BTreeMap::new(),
        chained: None,
        own_first: false,
        reason_wait_ms: 0,
    };
    BTreeMap::from([
        (SPEC_VARIABLE, spec.encode().unwrap_or_default()),
        ("GUARDIAN_NAMESPACE", target.namespace.clone()),
        ("GUARDIAN_POD", target.pod.clone()),
        ("GUARDIAN_POD_UID", target.pod_uid.clone()),
    ])
}

/// Removes the copied runners, the labels and the annotation from a pod that is guarded in place. Any other pod is left alone.
///
/// # Errors
/// If the API server or a running container cannot be reached.
pub async fn release(client: &Client, exec: &dyn Exec, namespace: &str, name: &str) -> Result<(), String> {
    let api = pods(client, namespace);
    let Some(pod) = read(&api, name).await?.filter(|pod| pod.annotation(names::COPIED_RUNNERS).is_some()) else { return Ok(()) };
    for (container, copy) in &CopiedRunners::of(&pod).0 {
        // The files of any other container go with the pod.
        let is_reachable = pod.runs(container) && pod.is_ready() && !pod.is_deleted();
        if is_reachable && let Some(place) = &copy.place {
            exec.remove(&Removal { container: (namespace, name, container), place })
                .await
                .map_err(|error| errors::chain(&error))?;
        }
    }
    let labels = json!({(names::GUARDED): null, (names::ROLE): null, (names::AWAITS_UPDATE): null});
    change(&api, &pod, &labels, &Value::Null).await
}

fn pods(client: &Client, namespace: &str) -> Api<DynamicObject> {
    Api::namespaced_with(client.clone(), namespace, &ApiResource::erase::<k8s_openapi::api::core::v1::Pod>(&()))
}

async fn read(api: &Api<DynamicObject>, name: &str) -> Result<Option<Pod>, String> {
    let stored = call("read the pod", api.get_opt(name)).await.map_err(|error| errors::chain(&error))?;
    Ok(stored.map(|pod| Pod::from_json(json!(pod))))
}

async fn record(api: &Api<DynamicObject>, pod: &Pod, copies: &CopiedRunners) -> Result<(), String> {
    change(api, pod, &json!({}), &json!(json!(copies).to_string())).await
}

async fn change(api: &Api<DynamicObject>, pod: &Pod, labels: &Value, annotation: &Value) -> Result<(), String> {
    let metadata = json!({"uid": pod.uid(), "labels": labels, "annotations": {(names::COPIED_RUNNERS): annotation}});
    let patch = Patch::Merge(json!({"metadata": metadata}));
    let changed = call("annotate the pod", api.patch_metadata(pod.name(), &PatchParams::default(), &patch)).await;
    changed.map(drop).map_err(|error| errors::chain(&error))
}
