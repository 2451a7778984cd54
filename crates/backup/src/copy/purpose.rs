//! What each kind of copy may keep of its original. None may keep its selectors or the host's network.

/// What a copy is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// A drill causes faults in it. It is made of the user's manifests, and has no real data.
    Drill,
    /// A proof restores a backup or a snapshot into it, or the rehearsal of a migration loads a dump. It has real data, and no clients.
    Proof,
    /// `restore --from` prints it, or `restore --to` creates it. The user reads it, and may replace the original with it.
    Restore,
    /// A restore of the whole database replays the log in it, onto the volumes of the original, whose pods cannot start meanwhile.
    Recovery,
}

/// Whom the NetworkPolicy of a copy admits.
#[derive(Clone, Copy, Debug)]
pub(super) enum Callers {
    /// Only its own pods and the guardian.
    Own,
    /// Everybody. The user has no NetworkPolicy for the copy's namespace, but the cluster may deny all traffic there by default.
    All,
    /// The user's own NetworkPolicies decide.
    LeftToUser,
}

/// One row of the table.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rules {
    /// The volumes and the variables of the original's first pod.
    pub(super) keeps_storage: bool,
    /// Whether its PVCs get random names. Those of a restore follow the name that the user has chosen.
    pub(super) renames_claims: bool,
    /// Its PriorityClass, its annotations, its notifications, and the approval and window of its updates.
    pub(super) keeps_production_settings: bool,
    /// Privileged containers, and the node's processes.
    pub(super) keeps_node_access: bool,
    /// Host names of other namespaces. The NetworkPolicy blocks them all the same.
    pub(super) keeps_other_namespaces: bool,
    /// Whether `hostNetwork` and `hostPort` are removed with a note. Otherwise they are refused.
    pub(super) removes_host_network: bool,
    /// Whether its pods may reach the API server, if they have a RoleBinding.
    pub(super) may_call_api_server: bool,
    /// Who may connect to its pods.
    pub(super) callers: Callers,
    /// Whether the caller tests that NetworkPolicies are enforced. If that is not shown, no copy with Secrets starts. Without a test, there is always a warning.
    pub(super) tests_isolation: bool,
}

impl Purpose {
    pub(super) const fn rules(self) -> Rules {
        const YES: bool = true;
        const NO: bool = false;
        // The columns are a drill, a proof, a restore and a recovery.
        Rules {
            keeps_storage: self.pick([NO, NO, NO, YES]),
            renames_claims: self.pick([YES, YES, NO, NO]),
            keeps_production_settings: self.pick([NO, NO, YES, YES]),
            keeps_node_access: self.pick([NO, NO, YES, YES]),
            keeps_other_namespaces: self.pick([NO, NO, YES, YES]),
            removes_host_network: self.pick([NO, NO, YES, YES]),
            may_call_api_server: self.pick([YES, NO, NO, NO]),
            callers: self.pick([Callers::All, Callers::Own, Callers::LeftToUser, Callers::Own]),
            tests_isolation: self.pick([YES, YES, NO, NO]),
        }
    }

    const fn pick<T: Copy>(self, [drill, proof, restore, recovery]: [T; 4]) -> T {
        match self {
            Self::Drill => drill,
            Self::Proof => proof,
            Self::Restore => restore,
            Self::Recovery => recovery,
        }
    }
}
