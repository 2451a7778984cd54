//! Names of scenarios, hooks and actions that more than one module has to know. The ledger contains them, so they never change.

/// The scenario of everything that the owner of a StatefulSet has run, by hand or on a schedule.
pub const COMMAND: &str = "command";
/// The scenario of starts of pods and containers.
pub const START: &str = "start";
/// The scenario that replaces pods by those of a changed template.
pub const UPDATE: &str = "update";
/// The scenario in which a pod of a lost node is replaced, and its hook.
pub const FENCE: &str = "fence";
/// The scenario that replaces a lost primary, and the hook of the pod that takes over.
pub const FAILOVER: &str = "failover";
/// The scenario of a scale-in, and the hook after which a pod is not a member any more.
pub const LEAVE: &str = "leave";
/// The scenario in which a StatefulSet is scaled to zero, and its hook.
pub const SHUTDOWN: &str = "shutdown";
/// The scenario of a start after all members may have been lost, and the hook of the one that starts first.
pub const RESTART: &str = "restart";

/// The task that writes a dump to its standard output.
pub const DUMP: &str = "tasks.dump";
/// The task that reads a dump from its standard input.
pub const LOAD: &str = "tasks.load";
/// The action that evicts a pod, where other episodes name a hook.
pub const RECREATE: &str = "recreate";
/// The hook that runs once the pod of a member that has left is gone.
pub const AFTER_LEAVE: &str = "afterLeave";
/// The hook that keeps the data of a pod as it is for a time.
pub const FREEZE: &str = "freeze";
/// The hook with which a pod becomes a member.
pub const JOIN: &str = "join";
/// The hook with which a member comes back.
pub const REJOIN: &str = "rejoin";
/// The hook that copies all data of a member anew. After it the pod is back, whatever was due.
pub const REINIT: &str = "reinit";
/// The hook that moves a role to another pod.
pub const SWITCHOVER: &str = "switchover";
