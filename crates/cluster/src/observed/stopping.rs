//! Pods that stop, and whose `preStop` may wait to be told why.

use guardian_lifecycle::stop::Leaving;

use super::Pod;
use crate::set_key::SetKey;

/// A pod that is being deleted.
#[derive(Clone, Debug)]
pub struct Stopping {
    pub set: SetKey,
    /// `metadata.uid` of the StatefulSet. Another one may have the same name by now.
    pub set_uid: String,
    pub pod: String,
    pub uid: String,
    /// `spec.containers[0].name`.
    pub first_container: String,
    pub leaving: Leaving,
}

impl Pod {
    /// What its preStop hook may have to be told, if it is being deleted.
    pub fn stopping(&self) -> Option<Stopping> {
        self.metadata.deletion_timestamp.as_ref()?;
        self.leaving()
    }

    /// The same for a pod that its kubelet evicts because of its node or its own disk usage, which its status shows only afterwards.
    pub fn evicted(&self) -> Option<Stopping> {
        let mut stopping = self.leaving()?;
        stopping.leaving.disruption = Some("TerminationByKubelet".to_owned());
        Some(stopping)
    }

    /// The same for a pod whose node is shut down.
    pub fn shut_down(&self) -> Option<Stopping> {
        let mut stopping = self.leaving()?;
        stopping.leaving.reason = Some("Terminated".to_owned());
        Some(stopping)
    }

    fn leaving(&self) -> Option<Stopping> {
        let name = self.metadata.name.clone()?;
        Some(Stopping {
            set: self.set()?,
            set_uid: self.controller()?.uid.clone(),
            uid: self.metadata.uid.clone()?,
            first_container: self.spec.containers.first()?.name.clone(),
            leaving: Leaving {
                ordinal: name.rsplit('-').next()?.parse().ok()?,
                revision: self.revision(),
                disruption: self.disruption().and_then(|condition| condition.reason.clone()),
                reason: self.status.reason.clone(),
            },
            pod: name,
        })
    }
}
