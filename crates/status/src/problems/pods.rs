//! The problems of pods that do not start, do not exist, or do not serve.

use guardian_ledger::ExchangeStage;
use guardian_ledger::pending::{is_stranded, stranded_advice};

use crate::pod::PodSummary;
use crate::problem::{Kind, Problem};
use crate::set::SetSummary;

impl SetSummary {
    /// Why a pod does not start.
    pub(crate) fn stuck(&self, pod: &PodSummary) -> Option<Problem> {
        let what = pod.stuck.as_ref()?;
        let has_other_copy = self.pods.iter().any(|other| other.ready);
        let advice = is_stranded(what)
            .then(|| format!("; {}", stranded_advice(&self.namespace.name, self.name(), &pod.name, has_other_copy)));
        let namespace = &self.namespace.name;
        let command = match &pod.crash {
            Some(crash) => format!("kubectl -n {namespace} logs {} -c {}", pod.name, crash.container),
            None => format!("kubectl -n {namespace} describe pod {}", pod.name),
        };
        let all_down = self
            .remedies
            .and_then(|remedies| remedies.all_down.as_ref())
            .filter(|_| pod.crash.is_some() && !has_other_copy && self.object.replicas() > 1);
        let remedy = self.repair_of_log(pod).unwrap_or_else(|| {
            format!("Find the cause with `{command}`{}", all_down.map(|remedy| format!(". {remedy}")).unwrap_or_default())
        });
        let quotation = self.last_message(pod).map(|line| format!(". Its log says: {line}")).unwrap_or_default();
        let problem = match advice {
            Some(advice) => Problem::quoting(Kind::PodStuck, format!("{}: {what}{advice}", pod.name)),
            None => Problem::quoting(Kind::PodStuck, format!("{}: {what}{quotation}. {remedy}", pod.name)).with_remedy(&remedy),
        };
        Some(self.unless_another_serves(problem.in_pods([&pod.name])))
    }

    /// Redis names the program that repairs its append-only file, but nobody can run that in a container that keeps crashing.
    fn repair_of_log(&self, pod: &PodSummary) -> Option<String> {
        let log = self.last_logs.get(&pod.name)?;
        let program = ["redis-check-aof", "valkey-check-aof"].into_iter().find(|program| log.contains(program))?;
        let kubectl = format!("kubectl -n {}", self.namespace.name);
        Some(format!(
            "To get a shell on its volume, run `{kubectl} debug {0} -it --copy-to=repair-{0} --same-node --container={1} -- sh`. There, copy \
             the append-only files to a safe place, and run `{program} --fix` on their manifest, which drops all that follows the damage. \
             Then run `{kubectl} delete pod repair-{0}`",
            pod.name,
            pod.crash.as_ref()?.container
        ))
    }

    /// Why it has fewer pods than it should.
    pub(super) fn missing_pod(&self) -> Option<Problem> {
        if let Some(restore) = self.unfinished_restore() {
            return Some(Problem::quoting(Kind::PodMissing, restore));
        }
        let exchange = self.ledger().and_then(|ledger| ledger.state.open_exchange());
        if !self.lacks_pods() || exchange.is_some_and(|exchange| exchange.stage != ExchangeStage::Opening) {
            return None;
        }
        let waits_for = self.pods.iter().find(|pod| self.object.is_ordered() && !pod.ready && !pod.stopping);
        let waits_for = waits_for.map(|pod| format!("{} is not ready, so no further pod is created (OrderedReady)", pod.name));
        let refused = self.refused.as_ref().filter(|refused| self.pods.iter().all(|pod| !is_about(refused, pod)));
        // Before that, the StatefulSet and the pod are named, which the rest does too.
        let refused =
            refused.map(|refused| refused.split_once(" failed error: ").map_or(refused.as_str(), |(_, why)| why).to_owned());
        let Some(why) = refused else { return waits_for.map(|why| Problem::quoting(Kind::PodMissing, why)) };
        let remedy = "Remove the reason for that refusal, such as a quota. Kubernetes tries again by itself";
        let problem =
            Problem::quoting(Kind::PodMissing, format!("{why}. {remedy}")).with_facts("The API server refuses to create a pod");
        Some(self.unless_another_serves(problem.with_remedy(remedy)))
    }

    /// The pods that are taken out of their Services.
    pub(super) fn out_of_services(&self) -> impl Iterator<Item = Problem> {
        self.pods.iter().filter_map(|pod| {
            let details = format!("{} is {}", pod.name, self.shed(pod)?);
            Some(Problem::quoting(Kind::PodShed, details).in_pods([&pod.name]))
        })
    }

    /// Pods are ready, but none has the role that the policy moves, such as that of the primary.
    pub(super) fn vacant_role(&self) -> Option<String> {
        let role = self.role.as_ref().filter(|role| !self.pods.iter().any(|pod| pod.role.as_ref() == Some(role)))?;
        self.pods.iter().any(|pod| pod.ready).then(|| format!("no pod has the role {role}"))
    }
}

/// Whether a refusal to create a pod is about this one. If it exists, that is over.
fn is_about(refused: &str, pod: &PodSummary) -> bool {
    refused.split(|c: char| !(c.is_ascii_alphanumeric() || matches!(c, '-' | '.'))).any(|word| word == pod.name)
}
