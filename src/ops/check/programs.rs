//! Tries the programs of a policy's built-in scripts in running pods. `guardian_recognition::image_programs` decides.

use std::time::Duration;

use guardian_objects::Pod;
use guardian_policy::Policy;
use guardian_recognition::image_programs::{BusyBox, Faults, Needs};
use guardian_recognition::rules::{Finding, rule};

use super::findings;
use crate::plumbing::exec::{self, Obstacle};
use crate::plumbing::failure::Failure;
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;

/// The probe starts about forty programs, perhaps in a container with little CPU.
const TIMEOUT: Duration = Duration::from_secs(60);

/// What the probe has found in the pods of a StatefulSet.
#[derive(Default)]
pub(super) struct Probed {
    pub(super) findings: Vec<Finding>,
    /// The pods whose scripts cannot work until a restart adds the programs of `inject.shell`.
    pub(super) waiting_for_busybox: Vec<String>,
}

pub(super) async fn check(set: &Set, policy: &Policy, pods: &[Pod]) -> Probed {
    let mut probed = Probed::default();
    let Some(needs) = Needs::of_policy(policy) else { return probed };
    for pod in pods {
        let busybox = match (exec::tools(pod), &policy.inject.shell) {
            (Some(_), _) => BusyBox::Present,
            (None, Some(_)) => BusyBox::Pending,
            (None, None) => BusyBox::Absent,
        };
        match probe(set, policy, &needs, pod).await {
            Ok(faults) => {
                probed.findings.extend(needs.findings(pod.name(), &faults, busybox));
                if busybox == BusyBox::Pending && faults.need_busybox() {
                    probed.waiting_for_busybox.push(pod.name().to_owned());
                }
            }
            Err(finding) => probed.findings.push(finding),
        }
    }
    probed
}

/// Whether a pod lacks a program that `inject.shell` would bring. A pod that cannot be asked shows in the checks of the policy.
pub(crate) async fn needs_busybox(set: &Set, policy: &Policy) -> Result<bool, Failure> {
    let Some(needs) = Needs::of_policy(policy) else { return Ok(false) };
    for name in set.pod_names() {
        let Some(pod) = set.cluster.read::<Pod>(&set.namespace, &name).await? else { continue };
        // The BusyBox of an earlier policy would hide what the image lacks.
        if exec::tools(&pod).is_some() || probe(set, policy, &needs, &pod).await.is_ok_and(|faults| faults.need_busybox()) {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn probe(set: &Set, policy: &Policy, needs: &Needs, pod: &Pod) -> Result<Faults, Finding> {
    let name = pod.name();
    match set.run(&Script::tool(rule::PROGRAMS.name, &needs.probe(), policy.container.as_deref(), TIMEOUT), name).await {
        Ok(output) => needs
            .faults_in(&output)
            .ok_or_else(|| Finding::error(rule::PROGRAMS, name, "its answer is incomplete", "check again")),
        Err(error) if matches!(error.obstacle, Some(Obstacle::NoShell | Obstacle::NoProgram)) => Ok(needs.faults_without_shell()),
        Err(error) => Err(findings::not_run(rule::PROGRAMS, name, &error, false)),
    }
}
