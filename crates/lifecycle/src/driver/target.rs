//! In which pods a hook runs.

use guardian_policy::Target;

use crate::observed::{Observed, Pod};

/// The pods that a target selects, the most suitable first, for a hook that is about the pod with ordinal `about`.
///
/// `any` prefers a ready peer, which can act for the other pod. Without one, it is the pod itself.
pub(crate) fn pods<'o>(observed: &'o Observed, target: Option<&Target>, about: u32) -> Box<dyn Iterator<Item = &'o Pod> + 'o> {
    match target {
        None | Some(Target::Itself) => Box::new(observed.pods.get(&about).into_iter()),
        Some(Target::Ordinal(ordinal)) => Box::new(observed.pods.get(ordinal).into_iter()),
        Some(Target::All) => Box::new(observed.pods.values()),
        Some(Target::Any) => {
            let peers = observed.staying().filter(move |(ordinal, pod)| *ordinal != about && pod.serves());
            Box::new(peers.map(|(_, pod)| pod).chain(observed.pods.get(&about)))
        }
        Some(Target::Role(role)) => {
            let role = role.clone();
            Box::new(observed.pods.values().filter(move |pod| pod.role.as_deref() == Some(role.as_str())))
        }
    }
}
