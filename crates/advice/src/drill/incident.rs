//! The incidents of a drill, and how `--incident` names them.

use std::fmt::{self, Display, Formatter};
use std::str::FromStr;

/// The megabytes that `fill` and `lag` write. A database with a few rows hides faults, such as a checkpoint that takes minutes.
pub const FRESH_MEGABYTES: u64 = 50;

/// The most pods that one incident adds or removes.
const MOST_PODS: u32 = 100;

const USUAL: [&str; 9] = [
    "crash:primary",
    "hang:primary",
    "delete:replica",
    "evict:primary",
    "switchover",
    "update",
    "scale-out",
    "delete:all",
    "lose-volume:replica",
];

/// What `--random` draws besides the usual incidents.
const RARER: [&str; 8] = [
    "crash:replica",
    "hang:replica",
    "delete:primary",
    "evict:replica",
    "scale-in",
    "crash:all",
    "crash:replica+evict:primary",
    "delete:replica+crash:primary",
];

/// Faults that are caused one right after the other, without a wait in between.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incident(pub Vec<Fault>);

/// One thing that is done to the StatefulSet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The server is killed.
    Crash(Target),
    /// The server is stopped for a while.
    Hang(Target),
    /// The server is stopped while fresh data is written.
    Lag(Target),
    /// The pod is deleted.
    Delete(Target),
    /// The pod is evicted, as by a drain.
    Evict(Target),
    /// The pod is deleted together with its volumes.
    LoseVolume(Target),
    /// The volume of the pod is full for a while.
    FullDisk(Target),
    /// So many megabytes are written.
    Fill(u64),
    /// The policy's hook `switchover` runs.
    Switchover,
    /// A change of the template replaces all pods.
    Update,
    /// So many pods are added, and removed again.
    ScaleOut(u32),
    /// So many pods are removed, and added again.
    ScaleIn(u32),
    /// The StatefulSet is scaled to zero, and back.
    Shutdown,
    /// The user causes something.
    Manual,
    /// The guardian is removed from a database that it has created. Only `--without-guardian` causes this.
    Eject,
}

/// The pods that a fault hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// The pod with the primary's role. Without roles, it is the first pod.
    Primary,
    /// One other pod.
    Replica,
    /// Every pod.
    All,
    /// The pod with this ordinal.
    Ordinal(u32),
}

/// A permission, as a verb, an API group and a resource.
pub type Right = (&'static str, &'static str, &'static str);

impl Incident {
    /// The incidents of a drill without `--incident`.
    #[must_use]
    pub fn usual() -> Vec<Self> {
        USUAL.iter().flat_map(|text| text.parse()).collect()
    }

    /// The incidents of `--random` without `--incident`.
    #[must_use]
    pub fn varied() -> Vec<Self> {
        USUAL.iter().chain(&RARER).flat_map(|text| text.parse()).collect()
    }

    /// Whether it sends signals to a server, which the first process of a PID namespace would ignore.
    #[must_use]
    pub fn sends_signals(&self) -> bool {
        self.0.iter().any(|fault| matches!(fault, Fault::Crash(_) | Fault::Hang(_) | Fault::Lag(_)))
    }

    /// Whether the database gets the time to hand over. Then even asynchronous replication must lose no write.
    #[must_use]
    pub fn is_planned(&self) -> bool {
        let is_sudden = |fault: &Fault| {
            matches!(
                fault,
                Fault::Crash(_)
                    | Fault::Hang(_)
                    | Fault::LoseVolume(_)
                    | Fault::FullDisk(_)
                    | Fault::Delete(Target::All)
                    | Fault::Manual
            )
        };
        !self.0.iter().any(is_sudden)
    }
}

impl Fault {
    /// The pods that it hits, if it is about single pods.
    #[must_use]
    pub const fn target(self) -> Option<Target> {
        match self {
            Self::Crash(pods) | Self::Hang(pods) | Self::Lag(pods) | Self::FullDisk(pods) => Some(pods),
            Self::Delete(pods) | Self::Evict(pods) | Self::LoseVolume(pods) => Some(pods),
            _ => None,
        }
    }

    /// The permissions that it needs.
    #[must_use]
    pub const fn rights(self) -> &'static [Right] {
        const EXEC: Right = ("create", "", "pods/exec");
        match self {
            Self::Crash(_) | Self::Hang(_) | Self::Lag(_) | Self::Fill(_) => &[EXEC],
            Self::FullDisk(_) => &[EXEC, ("get", "", "persistentvolumeclaims")],
            Self::Switchover => &[EXEC, ("update", "", "configmaps")],
            Self::Delete(_) => &[("delete", "", "pods")],
            Self::Evict(_) => &[("create", "", "pods/eviction")],
            Self::LoseVolume(_) => &[("delete", "", "persistentvolumeclaims"), ("delete", "", "pods")],
            Self::Update | Self::Eject => &[("patch", "apps", "statefulsets")],
            Self::ScaleOut(_) | Self::ScaleIn(_) | Self::Shutdown => &[("patch", "apps", "statefulsets/scale")],
            Self::Manual => &[],
        }
    }

    const fn scales(self) -> bool {
        matches!(self, Self::ScaleOut(_) | Self::ScaleIn(_) | Self::Shutdown)
    }
}

impl FromStr for Incident {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let faults: Vec<Fault> = text.split('+').map(|fault| fault.trim().parse()).collect::<Result<_, _>>()?;
        if faults.iter().filter(|fault| fault.scales()).count() > 1 {
            return Err("one incident can change the number of pods only once: separate them by a comma".to_owned());
        }
        Ok(Self(faults))
    }
}

impl FromStr for Fault {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, argument) = text.split_once(':').map_or((text, None), |(name, argument)| (name, Some(argument)));
        let target = |default| match argument {
            None => Ok(default),
            Some("primary") => Ok(Target::Primary),
            Some("replica") => Ok(Target::Replica),
            Some("all") => Ok(Target::All),
            Some(other) => {
                other.parse().map(Target::Ordinal).map_err(|_| format!("write primary, replica, all or an ordinal after {name}:"))
            }
        };
        let count = || {
            let count = argument.unwrap_or("1").parse().ok().filter(|count| (1..=MOST_PODS).contains(count));
            count.ok_or_else(|| format!("write a number of pods from 1 to {MOST_PODS} after {name}:"))
        };
        let plain = |fault| if argument.is_none() { Ok(fault) } else { Err(format!("{name} takes no target: write {name}")) };
        match name {
            "crash" => target(Target::Primary).map(Self::Crash),
            "hang" => target(Target::Primary).map(Self::Hang),
            "lag" => target(Target::Replica).map(Self::Lag),
            "delete" => target(Target::Replica).map(Self::Delete),
            "evict" => target(Target::Primary).map(Self::Evict),
            "lose-volume" => target(Target::Replica).map(Self::LoseVolume),
            "full-disk" => target(Target::Primary).map(Self::FullDisk),
            "scale-out" => count().map(Self::ScaleOut),
            "scale-in" => count().map(Self::ScaleIn),
            "fill" => plain(Self::Fill(FRESH_MEGABYTES)),
            "switchover" => plain(Self::Switchover),
            "update" => plain(Self::Update),
            "shutdown" => plain(Self::Shutdown),
            "manual" => plain(Self::Manual),
            _ => Err("the incidents are crash, hang, delete, evict, lose-volume, lag, switchover, update, scale-out, scale-in, \
                      shutdown, fill, full-disk and manual"
                .to_owned()),
        }
    }
}

impl Display for Incident {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.iter().map(Fault::to_string).collect::<Vec<_>>().join("+"))
    }
}

impl Display for Fault {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Crash(_) => "crash",
            Self::Hang(_) => "hang",
            Self::Lag(_) => "lag",
            Self::Delete(_) => "delete",
            Self::Evict(_) => "evict",
            Self::LoseVolume(_) => "lose-volume",
            Self::Fill(_) => "fill",
            Self::FullDisk(_) => "full-disk",
            Self::Switchover => "switchover",
            Self::Update => "update",
            Self::ScaleOut(_) => "scale-out",
            Self::ScaleIn(_) => "scale-in",
            Self::Shutdown => "shutdown",
            Self::Manual => "manual",
            Self::Eject => "guardian-removed",
        })?;
        match (self.target(), self) {
            (Some(Target::Primary), _) => f.write_str(":primary"),
            (Some(Target::Replica), _) => f.write_str(":replica"),
            (Some(Target::All), _) => f.write_str(":all"),
            (Some(Target::Ordinal(number)), _) | (_, &(Self::ScaleOut(number @ 2..) | Self::ScaleIn(number @ 2..))) => {
                write!(f, ":{number}")
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// So the name of a row can be given to `--incident`.
    #[test]
    fn an_incident_is_shown_as_it_is_written() {
        let others = ["lag:2+evict:0", "scale-in:2", "shutdown", "fill+delete:primary", "manual"];
        for text in USUAL.iter().chain(&RARER).chain(&others) {
            assert_eq!(text.parse::<Incident>().unwrap().to_string(), *text);
        }
        assert_eq!("crash + delete".parse::<Incident>().unwrap().to_string(), "crash:primary+delete:replica");
    }

    #[test]
    fn a_wrong_incident_is_told_what_to_write() {
        for (text, advice) in [
            ("", "the incidents are"),
            ("crash+", "the incidents are"),
            ("guardian-removed", "the incidents are"),
            ("crash:master", "write primary, replica, all or an ordinal"),
            ("scale-out:0", "from 1 to 100"),
            ("update:all", "takes no target"),
            ("scale-in+shutdown", "only once"),
        ] {
            assert!(text.parse::<Incident>().unwrap_err().contains(advice), "{text}");
        }
    }

    #[test]
    fn an_incident_with_one_sudden_fault_is_not_planned() {
        let is_planned = |text: &str| text.parse::<Incident>().unwrap().is_planned();
        assert!(is_planned("lag+evict") && is_planned("delete:primary") && is_planned("update"));
        assert!(!is_planned("evict+crash:replica") && !is_planned("delete:all") && !is_planned("manual"));
    }
}
