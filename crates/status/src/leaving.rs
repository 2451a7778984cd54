//! What waits for a guardian that does not act on a StatefulSet.

use guardian_admission::guard_status::State;
use guardian_objects::{Service, StatefulSet};
use guardian_restart::leaving;

use super::set::SetSummary;

impl SetSummary {
    /// What waits for a guardian that does not act on this StatefulSet. `set` is the whole object.
    pub fn abandoned(&self, set: &StatefulSet, services: &[Service]) -> Vec<String> {
        let namespace = &self.namespace.name;
        let name = self.name();
        let back = match self.guard.state {
            State::Guarded | State::Pending | State::InPlace | State::Unreadable => return Vec::new(),
            // An earlier revision of the policy may still be in force.
            State::AwaitsApproval if self.pods.iter().any(|pod| pod.role.is_some()) => return Vec::new(),
            State::NotEnabled => format!("Run `guardian enable {namespace} --approve`"),
            State::AwaitsApproval => format!("Run `guardian policy approve -n {namespace}`"),
            State::Unguarded | State::NotApplicable => format!("Guard it, as `guardian explain -n {namespace} {name}` says"),
            State::Leaving | State::NoPolicy => "Guard it again".to_owned(),
        };
        let remedy = format!("{back}, or let it serve alone as docs/leaving.md shows");
        let of_service = |(service, role): (&Service, String)| {
            format!(
                "Service {} in {namespace} selects the role {role}, which nothing sets in the pods of {name}. {remedy}",
                service.name()
            )
        };
        let mut all: Vec<String> = leaving::services_of_roles(set, services).map(of_service).collect();
        // Its partition keeps updates from the pods, and no policy makes that a problem.
        all.extend(
            self.first_restart().filter(|_| self.is_unguarded).map(|text| format!("StatefulSet {name} in {namespace}: {text}")),
        );
        for pod in self.pods.iter().filter(|pod| pod.waits.is_some()) {
            all.push(format!(
                "{} in {namespace} waits in its init container for the guardian, which does not act on it. {remedy}",
                pod.name
            ));
        }
        all
    }
}
