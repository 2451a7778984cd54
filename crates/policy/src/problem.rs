//! Everything that can be wrong with a policy, with messages for its author.

use std::fmt;
use std::time::Duration;

use guardian_objects::names::POLICY_KEY;
use guardian_policy_text::shared;

use super::limits::{MAX_FAILURES, MAX_METRICS, MAX_POLICY_BYTES, MAX_RETRIES, MAX_RULES, MAX_SCRIPT_BYTES, MAX_WAITING_BYTES};
use crate::reason::Start;

/// Maximum number of errors in a message. Readers see no more than fits on a screen, and authors start with the first.
const MAX_SHOWN: usize = 10;
/// Maximum number of characters of a quoted text: enough to find it, while the message stays readable.
const MAX_QUOTED: usize = 60;

/// Why a ConfigMap is not a valid policy: at least one error, sorted by position.
#[derive(Debug, thiserror::Error)]
pub struct Invalid(pub Vec<PolicyError>);

/// An error with its position, and what to do about it. Or a doubt: what a valid policy says, but can hardly mean.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub struct PolicyError {
    /// Line and column in the key `policy.yaml`, counted from 1; `None` if the error is about the whole ConfigMap.
    pub place: Option<(u64, u64)>,
    /// Path of the value in the document, such as `hooks.rejoin.timeout`; empty for the whole document.
    pub path: String,
    /// What is wrong.
    #[source]
    pub problem: Problem,
}

/// What can be wrong with a policy. The messages are the documentation.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[expect(missing_docs, reason = "the message above each variant is its documentation")]
pub enum Problem {
    #[error("the ConfigMap has no key `{POLICY_KEY}`: put the policy there, and each script into a key of its own")]
    NoPolicyKey,
    #[error("binaryData is not supported ({0}): save the text as UTF-8, and put it into `data`")]
    Binary(String),
    #[error("the ConfigMap holds {size} bytes, at most {MAX_POLICY_BYTES} are allowed: move large scripts into the image")]
    TooLarge { size: usize },
    #[error(
        "it is not approved, and more than {} MiB of such policies are not kept: approve or delete others first",
        MAX_WAITING_BYTES >> 20
    )]
    TooManyWaiting,
    #[error("the policy is empty: begin with `apiVersion` and `kind`")]
    Empty,
    #[error("the text is not YAML: a tab cannot indent a line, use spaces")]
    Tab,
    #[error("the text is not YAML: {0}")]
    Syntax(String),
    #[error("expected {expected}{}", found.as_ref().map(|f| format!(", found {f}")).unwrap_or_default())]
    Type { expected: String, found: Option<String> },
    #[error("the required key `{0}` is missing")]
    Missing(&'static str),
    #[error("{} is not one of the values that are possible here: {expected}", quote(found))]
    Variant { found: String, expected: String },
    #[error("`{found}` is not a failure, so a rule by it would never trigger: possible here are {expected}")]
    NotAFailure { found: Start, expected: String },
    #[error("the key {} appears twice: remove one", quote(.0))]
    DuplicateKey(String),
    #[error("more than one YAML document: put each policy into a ConfigMap of its own, and remove the line `---`")]
    Documents,
    #[error("nested too deep, or too long with its aliases expanded: write the values out")]
    TooComplex,
    #[error("there is no anchor of this name: a text that begins with `*` needs quotes")]
    UnknownAnchor,
    #[error("unknown key {}{}", quote(key), nearest.as_ref().map_or_else(|| format!(": possible here are {possible}"), |n| format!(": did you mean `{n}`?")))]
    UnknownKey { key: String, nearest: Option<String>, possible: String },
    #[error("`{what}` needs {needed}")]
    Needs { what: String, needed: &'static str },
    #[error("there is no {} in `{list}`{}", quote(name), meant(nearest.as_deref()))]
    NoSuch { list: &'static str, name: String, nearest: Option<String> },
    #[error("the {what} {} exists twice: remove one, or rename it", quote(name))]
    Twice { what: &'static str, name: String },
    #[error("there is no value: write one, or take a part of `from` out with `without`")]
    NoValue,
    #[error("`{key}` is missing: write {wanted}")]
    NoSetting { key: String, wanted: String },
    #[error("{} is not possible: write {wanted}", quote(found))]
    NotASetting { found: String, wanted: String },
    #[error("the list is empty: add an item, or remove the key")]
    EmptyList,
    #[error("0 has no effect here: use at least 1")]
    Zero,
    #[error("{0} rules are too many: at most {MAX_RULES} are allowed")]
    TooManyRules(usize),
    #[error("{0} is too many: at most {MAX_FAILURES} failures of a pod are counted")]
    TooOften(u32),
    #[error("{0} metrics are too many: at most {MAX_METRICS} are allowed")]
    TooManyMetrics(usize),
    #[error("{} is not a quorum: write majority, all-but-one, a number of pods such as 2, or a percentage from 1% to 100%", quote(.0))]
    NotAQuorum(String),
    #[error("{} is not a valid label key: use letters, digits, `-`, `_` and `.`, optionally after a domain and `/`, such as \
             kubernetes.io/hostname", quote(.0))]
    NotALabelKey(String),
    #[error("{} is not an amount: write {}", quote(.0), .1)]
    NotAnAmount(String, &'static str),
    #[error("write exactly one of `usage`, `metric` and `cause`")]
    OneCondition,
    #[error("write either `above` or `below`")]
    OneThreshold,
    #[error("no resource is given: write `memory`, `cpu` or `disk`, each with its `max`")]
    NoResource,
    #[error("this is on the same side as `when`, so the rule would end as soon as it triggers: write `{0}`")]
    OtherSide(&'static str),
    #[error("`{0}` must be {1} the threshold of `when`, or the rule would end as soon as it triggers")]
    Overlap(&'static str, &'static str),
    #[error("{} is not a schedule: write minute, hour, day of month, month and day of week, such as `0 3 * * *` ({})", quote(.0), .1)]
    NotASchedule(String, String),
    #[error("{} is not a time zone: use a name from the IANA database, such as Europe/Paris or UTC", quote(.0))]
    NoSuchZone(String),
    #[error("{} is not a time of the week: write days, times and a time zone, such as `Sat 02:00-05:00 UTC` or `Mon-Fri 22:00-04:00 Europe/Paris`", quote(.0))]
    NotAWindow(String),
    #[error("{} is not a valid metric name: use letters, digits, `_` and `:`, not beginning with a digit", quote(.0))]
    NotAMetric(String),
    #[error("{} begins with `guardian_`, which is reserved for the guardian's own metrics: choose another name", quote(.0))]
    ReservedMetric(String),
    #[error("{} is not a valid name for a metric label: use letters, digits and `_`, not beginning with a digit or `__`", quote(.0))]
    NotAMetricLabel(String),
    #[error("{} is reserved: every metric has the labels `namespace`, `set` and `pod`, and Prometheus adds `job` and `instance`: choose another name", quote(.0))]
    ReservedMetricLabel(String),
    #[error("`{key}` has no meaning for `{hook}`: {why}")]
    NotHere { key: &'static str, hook: &'static str, why: &'static str },
    #[error("{} is not supported: write `{expected}`", quote(found))]
    Expected { found: String, expected: &'static str },
    #[error(
        "`script` names a key of this ConfigMap, and this is no name of a key: put the script into a key of its own, and write the name of that key"
    )]
    InlineScript,
    #[error("the ConfigMap has no key {}{}", quote(script), meant(nearest.as_deref()))]
    NoSuchScript { script: String, nearest: Option<String> },
    #[error("the policy itself is not a script: name another key of this ConfigMap")]
    PolicyAsScript,
    #[error("the script {} does not begin with `#!` and an interpreter, such as `#!/bin/sh`: there is no implicit shell", quote(.0))]
    NoShebang(String),
    #[error("the script {} begins with an invisible byte order mark, not with `#!`: save it as UTF-8 without one", quote(.0))]
    ByteOrderMark(String),
    #[error("the first line of the script {} ends in a carriage return, so its interpreter would not be found: save it with Unix line ends", quote(.0))]
    CarriageReturn(String),
    #[error("the script {} holds {size} bytes, at most {MAX_SCRIPT_BYTES} are allowed: move it into the image", quote(name))]
    ScriptTooLarge { name: String, size: usize },
    #[error("the script {} includes a shared function: add `sharedFunctions: true` to the policy", quote(.0))]
    IncludeWithoutSharing(String),
    #[error(
        "the script {} includes the function {}: define it in the key {} of this ConfigMap",
        quote(script),
        quote(function),
        shared::KEY
    )]
    NoSuchFunction { script: String, function: String },
    #[error(transparent)]
    SharedFunctions(shared::Invalid),
    #[error(
        "{0} has a script for each backup task, so the key `backup.sh` of this ConfigMap would not run: remove it, or \
         write `script: backup.sh` in each of the tasks dump, load, verify and inventory that it has"
    )]
    SplitBackupScript(&'static str),
    #[error("a policy either names a built-in policy in `from`, or is a copy of one: remove one of the two keys")]
    CopyWithFrom,
    #[error("write either `script` (a key of this ConfigMap) or `command` (an argument list), not both")]
    TwoPrograms,
    #[error("nothing to run: write `script` (a key of this ConfigMap) or `command` (an argument list)")]
    NoProgram,
    #[error("the argument list is empty, or its first item is: that item is the program to run")]
    EmptyCommand,
    #[error("a zero byte cannot be passed to a program: remove it")]
    ZeroByte,
    #[error("{} is not a duration: write a whole number and a unit, such as 300ms, 30s, 5m or 1h30m", quote(.0))]
    NotADuration(String),
    #[error("{} is too short: use at least 1ms", quote(.0))]
    ZeroDuration(String),
    #[error("{} is too long: at most {}s are allowed here", quote(.0), .1.as_secs())]
    TooLong(String, Duration),
    #[error("{0} is too many: at most {MAX_RETRIES} are allowed")]
    TooManyRetries(u32),
    #[error(
        "{} is not a name that Kubernetes allows here: use lower case letters, digits and, between them, `-`{also}; at most \
         {longest} characters",
        quote(name)
    )]
    NotAName { name: String, also: &'static str, longest: usize },
    #[error("{} is not a valid name for an environment variable: use letters, digits and `_`, not beginning with a digit", quote(.0))]
    NotAVariable(String),
    #[error("{} begins with `GUARDIAN_`, which is reserved for variables that the guardian sets: choose another name", quote(.0))]
    ReservedVariable(String),
    #[error("the operator `{0}` {1}")]
    BadOperator(&'static str, &'static str),
    #[error(
        "init and preStop take {size} bytes when packed into the pod, but at most {most} fit: move large scripts into the image"
    )]
    PodHooksTooLarge { size: usize, most: usize },

    // Doubts. They are warnings, which `kubectl` shows in full up to 200 bytes.
    #[error("{} means {bytes} bytes, and every pod uses more: did you mean {}?", quote(found), quote(meant))]
    FewBytes { found: String, bytes: f64, meant: String },
    #[error("`{0}` means {0} cores: did you mean `{0}%`?")]
    ManyCores(String),
    #[error("the new pod gets the same full volume, so `recreate` does not help: run a task that frees space")]
    RecreatedOnFullDisk,
    #[error("no program is called {}: write {}", quote(found), quote(instead))]
    OneWord { found: String, instead: String },
    #[error("there is no implicit shell, so {} is passed as it stands: use a `script`, or [sh, -c, 'COMMAND']", quote(.0))]
    NoShell(String),
    #[error("the quotes are a part of {}, because YAML or the shell has already removed its own: leave them out", quote(.0))]
    Quoted(String),
    #[error("the shell runs only {}: write {} as one text", quote(ran), quote(instead))]
    OnlyFirst { ran: String, instead: String },
    #[error("backups and restores look for a task with the name `{0}`: did you mean that?")]
    NearlyBackupTask(&'static str),
    #[error("Linux passes {} in the first line of the script as one argument: write {instead}", quote(found))]
    OneArgument { found: String, instead: String },
    #[error(
        "line {line} of {} ends in a carriage return, which the shell takes for a part of the command: save it with Unix line ends",
        quote(script)
    )]
    CarriageReturnBelow { script: String, line: usize },
}

impl PolicyError {
    pub(super) fn of_map(problem: Problem) -> Self {
        Self { place: None, path: String::new(), problem }
    }
}

impl From<PolicyError> for Invalid {
    fn from(error: PolicyError) -> Self {
        Self(vec![error])
    }
}

impl fmt::Display for Invalid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (n, error) in self.0.iter().take(MAX_SHOWN).enumerate() {
            if n > 0 {
                f.write_str("; ")?;
            }
            error.fmt(f)?;
        }
        match self.0.len().saturating_sub(MAX_SHOWN) {
            0 => Ok(()),
            more => write!(f, "; and {more} more"),
        }
    }
}

impl fmt::Display for PolicyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((line, column)) = self.place {
            write!(f, "{POLICY_KEY}:{line}:{column}: ")?;
        }
        if !self.path.is_empty() {
            write!(f, "{}: ", self.path)?;
        }
        self.problem.fmt(f)
    }
}

/// Quotes a text of the author in backticks, on one line and truncated.
pub(super) fn quote(text: &str) -> String {
    let mut shown = String::new();
    for c in text.chars().take(MAX_QUOTED) {
        if matches!(c, '\'' | '"' | '\\') { shown.push(c) } else { shown.extend(c.escape_debug()) }
    }
    let more = if text.chars().nth(MAX_QUOTED).is_some() { "…" } else { "" };
    format!("`{shown}{more}`")
}

fn meant(nearest: Option<&str>) -> String {
    nearest.map(|nearest| format!(": did you mean `{nearest}`?")).unwrap_or_default()
}
