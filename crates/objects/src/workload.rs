//! What creates pods, and the budgets for their disruption.

use bytemuck::TransparentWrapper as _;
use serde_json::Value;

use crate::{Edit, LabelSelector, Object, PodSpec, PodTemplate, StatefulSet, Typed as _};

models! {
    /// A Deployment.
    Deployment like apps::Deployment {
        declared_replicas, declared_replicas_mut: Option<u64> = "/spec/replicas";
        template, template_mut: &PodTemplate = "/spec/template";
        strategy_type, strategy_type_mut: &str = "/spec/strategy/type";
        max_unavailable: Option<&Value> = "/spec/strategy/rollingUpdate/maxUnavailable";
    }

    /// A PodDisruptionBudget.
    DisruptionBudget like policy::PodDisruptionBudget {
        selector, selector_mut: Option<&LabelSelector> = "/spec/selector";
        min_available: Option<&Value> = "/spec/minAvailable";
        max_unavailable: Option<&Value> = "/spec/maxUnavailable";
        unhealthy_pod_eviction_policy: &str = "/spec/unhealthyPodEvictionPolicy";
    }
}

kind!(Deployment like apps::Deployment);
kind!(DisruptionBudget like policy::PodDisruptionBudget);

/// A number of pods in a PodDisruptionBudget. A percentage is rounded up, as the disruption controller does.
#[must_use]
pub fn share(amount: &Value, replicas: u64) -> Option<u64> {
    match amount.as_str() {
        None => amount.as_u64(),
        Some(text) => {
            let percent: u64 = text.strip_suffix('%')?.parse().ok()?;
            Some(replicas.saturating_mul(percent.min(100)).div_ceil(100))
        }
    }
}

impl Object {
    /// The object with the methods of a StatefulSet, whatever its kind is. Other workloads have their replicas and their template in the
    /// same places.
    pub fn as_workload(&self) -> &StatefulSet {
        StatefulSet::from_json_ref(self.as_json())
    }

    /// Like [`Self::as_workload`], for an edit.
    pub fn as_workload_mut(&mut self) -> &mut StatefulSet {
        StatefulSet::wrap_mut(self.json_mut())
    }

    /// Whether it is a pod, a StatefulSet, a Deployment or a Job.
    pub fn has_pods(&self) -> bool {
        self.path_of_pods().is_some()
    }

    /// The `spec` of its pods. It is absent unless it [has pods](Self::has_pods).
    pub fn spec_of_pods(&self) -> &PodSpec {
        self.path_of_pods().map_or(PodSpec::absent(), |path| crate::field::read(self.as_json(), path))
    }

    /// Like [`Self::spec_of_pods`], for an edit.
    pub fn spec_of_pods_mut(&mut self) -> Option<&mut PodSpec> {
        let path = self.path_of_pods()?;
        Edit::<&PodSpec>::new(self.json_mut(), path).get()
    }

    /// The template of a workload. A pod is its own template.
    pub fn template_of_pods(&self) -> &PodTemplate {
        let template: Option<&PodTemplate> = crate::field::read(self.as_json(), "/spec/template");
        template.unwrap_or(PodTemplate::from_json_ref(self.as_json()))
    }

    fn path_of_pods(&self) -> Option<&'static str> {
        match self.kind() {
            "Pod" => Some("/spec"),
            "StatefulSet" | "Deployment" | "Job" => Some("/spec/template/spec"),
            _ => None,
        }
    }

    /// A StatefulSet, or a Deployment with the methods of one. Both have their replicas, selector and template in the same places.
    pub fn as_set_or_deployment(&self) -> Option<&StatefulSet> {
        [StatefulSet::KIND, Deployment::KIND].contains(&self.kind()).then(|| StatefulSet::from_json_ref(self.as_json()))
    }
}
