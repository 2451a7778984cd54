//! The commands of a policy that only read, and what each has to print.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_backup::inventory::Inventory;
use guardian_hook::protocol::MAX_ANSWER;
use guardian_ledger::Inspected;
use guardian_lifecycle::{Identity, metric};
use guardian_policy::probe::last_words;
use guardian_policy::role::Claim;
use guardian_policy::tasks::INVENTORY;
use guardian_policy::{Metric, Policy, Poll, Probe, Program};

/// A command that changes nothing.
#[derive(Clone, Debug)]
pub struct Reading<'p> {
    /// Its path in the policy, such as `metrics.lag`.
    pub path: String,
    /// What it has to print.
    pub format: Format<'p>,
    /// The program.
    pub program: &'p Program,
    /// The container that it names.
    pub container: Option<&'p String>,
    /// Its own variables.
    pub env: &'p BTreeMap<String, String>,
    /// Its timeout.
    pub timeout: Duration,
    /// The role of the pods in which it runs, or `None` for all pods.
    pub on: Option<&'p String>,
}

/// What a command has to print.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format<'p> {
    /// A role.
    Role,
    /// The identity of the data.
    Identity,
    /// The lines of `inspect`.
    Inspection,
    /// The series of this metric.
    Metric(&'p Metric),
    /// The lines of the task `inventory`.
    Inventory,
    /// The numbers that a drill has written.
    Numbers,
    /// A line for each member.
    Members,
}

impl<'p> Reading<'p> {
    /// All such commands of a policy, apart from `preflight`.
    #[must_use]
    pub fn all(policy: &'p Policy) -> Vec<Self> {
        let of_poll =
            |path, format, poll: &'p Poll| Self { on: poll.on.as_ref(), ..Self::of(path, format, &poll.probe, &poll.env) };
        let mut all = Vec::from_iter(policy.role.as_deref().map(|role| Self::of("role", Format::Role, &role.probe, &role.env)));
        all.extend(policy.identity.as_deref().map(|poll| of_poll("identity", Format::Identity, poll)));
        all.extend(policy.inspect.as_deref().map(|poll| of_poll("inspect", Format::Inspection, poll)));
        for metric in &policy.metrics {
            let path = format!("metrics.{}", metric.name);
            all.push(Self { on: metric.on.as_ref(), ..Self::of(&path, Format::Metric(metric), &metric.probe, &metric.env) });
        }
        all.extend(policy.tasks.get(INVENTORY).filter(|task| !task.snapshot).map(|task| Self {
            path: format!("tasks.{INVENTORY}"),
            format: Format::Inventory,
            program: &task.hook.program,
            container: task.hook.container.as_ref(),
            env: &task.hook.env,
            timeout: task.hook.timeout,
            on: None,
        }));
        if let Some(drill) = &policy.drill {
            all.push(Self::of("drill.list", Format::Numbers, &drill.list, &drill.env));
            all.extend(drill.members.iter().map(|probe| Self::of("drill.members", Format::Members, probe, &drill.env)));
        }
        all
    }

    fn of(path: &str, format: Format<'p>, probe: &'p Probe, env: &'p BTreeMap<String, String>) -> Self {
        let Probe { program, container, timeout } = probe;
        Self { path: path.to_owned(), format, program, container: container.as_ref(), env, timeout: *timeout, on: None }
    }
}

impl Format<'_> {
    /// Why the parser that will read this output rejects or ignores it, as a clause.
    #[must_use]
    pub fn fault(self, output: &str) -> Option<String> {
        let expected = |what: &str| Some(format!("it has to print {what}{}", last_words(output)));
        let lacks_tab = |line: &str| line.starts_with("database ") || line.starts_with("object ");
        let is_blank = output.trim().is_empty();
        match self {
            Self::Role | Self::Identity | Self::Inspection | Self::Metric(_) if output.len() > MAX_ANSWER => {
                Some(format!("it printed more than {MAX_ANSWER} bytes"))
            }
            Self::Role => Claim::parse(output).err().map(|why| why.to_string()),
            Self::Metric(metric) => metric::parse(metric, output).err().map(|why| why.to_string()),
            Self::Inspection => Inspected::fault(output),
            Self::Identity => Identity::fault(output),
            Self::Inventory if output.lines().any(lacks_tab) || !is_blank && Inventory::parse(output) == Inventory::default() => {
                expected("lines that begin with `database` or `object`, with tabs between their fields")
            }
            Self::Numbers if output.split_whitespace().any(|word| word != "none" && word.parse::<u64>().is_err()) => {
                expected("one number on each line")
            }
            Self::Members if is_blank => expected("a line for each member"),
            Self::Inventory | Self::Numbers | Self::Members => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_wrong_output_has_a_right_neighbour() {
        for (format, right, wrong) in [
            (Format::Role, "leader\n", "the only one\n"),
            (Format::Identity, "", "two words"),
            (Format::Inspection, "noise\nok: All is well.", "{\"version\":1}"),
            (Format::Inspection, "blocks: v2 It needs a dump.", "version: App 1\nblocks: 2"),
            (Format::Inspection, "needs: 2 It is too old.", "needs: App 2 is needed."),
            (Format::Inspection, "folder: /data", "folder: data"),
            (Format::Inventory, "database\tkv", "database kv"),
            (Format::Inventory, "", "database kv\nobject\tkv\tkey\ta"),
            (Format::Inspection, "folder: /a\nuptime: 3", "folder: /a\nfolders: /b"),
            (Format::Inspection, "blocks: RELEASE.2022-10-29 No.", "blocks: >=1.6 No."),
            (Format::Numbers, "1\n2\n", "numbers/1"),
            (Format::Members, "a", ""),
        ] {
            assert_eq!((format.fault(right), format.fault(wrong).is_some()), (None, true), "{wrong}");
        }
    }
}
