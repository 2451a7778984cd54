//! Checks rules: what triggers them, what they do, and what ends them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use guardian_hook::metric::MetricKind;
use guardian_objects::quantity::{self, Resource};
use serde_saphyr::Location;

use super::{Check, scalars};
use crate::limits::{MAX_FAILURES, MAX_RULES, MAX_TIMEOUT};
use crate::problem::Problem;
use crate::rule::{Action, Amount, Budget, Condition, Growth, Rule, Stride, Threshold, Until, Usage};
use crate::written::value::{Scalar, Spanned, Time};
use crate::{reason, schema, yaml};

/// What an amount measures.
#[derive(Clone, Copy)]
enum Measure {
    Usage(Usage),
    Metric,
}

/// Shortest and longest window of a `rate`. A shorter one covers only one or two measurements. With a longer one, a controller that has just
/// started, and has no rate before a quarter of the window has passed, could end rules because nothing has been measured for five minutes.
const RATES: (Duration, Duration) = (Duration::from_secs(30), Duration::from_secs(15 * 60));

/// Default period in which failures count.
const WITHIN: Duration = Duration::from_secs(600);

/// Default increase of a limit per step.
const STRIDE: Stride = Stride::Percent(25);

impl Check<'_> {
    pub(super) fn rules(&mut self, rules: Option<Spanned<Vec<Spanned<schema::Rule>>>>) -> Vec<Rule> {
        let Some(rules) = rules else { return Vec::new() };
        if rules.value.len() > MAX_RULES {
            self.error("rules", rules.referenced, Problem::TooManyRules(rules.value.len()));
        }
        let mut names = BTreeSet::new();
        let rules = rules.value.into_iter().enumerate();
        rules.filter_map(|(n, rule)| self.rule(&format!("rules[{n}]"), rule.value, &mut names)).collect()
    }

    fn rule(&mut self, path: &str, rule: schema::Rule, names: &mut BTreeSet<String>) -> Option<Rule> {
        let at = rule.name.referenced;
        let name = self.label(format!("{path}.name"), rule.name);
        if !names.insert(name.clone()) {
            self.error(format!("{path}.name"), at, Problem::Twice { what: "rule", name: name.clone() });
        }
        let when = self.condition(&format!("{path}.when"), rule.when);
        let until = rule.until.and_then(|until| self.until(&format!("{path}.until"), until, when.as_ref()));
        self.not_empty(&format!("{path}.do"), &rule.actions);
        let is_full = matches!(when, Some(Condition::Usage { usage: Usage::Disk, threshold: Threshold::Above(_), .. }));
        let recreates = |action: &&Spanned<schema::Action>| matches!(action.value, schema::Action::Recreate);
        if let Some(recreate) = rule.actions.value.iter().find(recreates).filter(|_| is_full) {
            self.doubt(format!("{path}.do"), recreate.referenced, Problem::RecreatedOnFullDisk);
        }
        let resizes = rule.actions.value.iter().any(|action| matches!(action.value, schema::Action::Resize));
        let resize = rule.resize.map(|resize| self.resize(&format!("{path}.resize"), resize, resizes, when.as_ref()));
        let actions = rule.actions.value.into_iter().enumerate();
        let actions = actions.map(|(n, a)| self.action(&format!("{path}.do[{n}]"), a, resize.as_ref())).collect();
        let undo = rule.undo.unwrap_or_default().into_iter().enumerate();
        let undo = undo.map(|(n, undo)| self.task_name(format!("{path}.undo[{n}].run"), undo.run)).collect();
        let budget = rule.budget.map(|budget| Budget {
            pods: self.at_least_one(format!("{path}.budget.pods"), &budget.pods),
            every: self.duration(format!("{path}.budget.every"), Some(budget.every), Duration::ZERO, MAX_TIMEOUT),
        });
        Some(Rule { name, when: when?, until, actions, undo, budget })
    }

    fn condition(&mut self, path: &str, condition: Spanned<schema::Condition>) -> Option<Condition> {
        let Spanned { value: c, referenced: at } = condition;
        if let Some(volume) = &c.volume {
            let is_disk = c.usage.as_ref().is_some_and(|usage| usage.value == Usage::Disk);
            self.needs(format!("{path}.volume"), volume.referenced, is_disk, "volume", "`usage: disk`");
        }
        match (&c.usage, &c.metric, &c.cause) {
            (Some(_), None, None) | (None, Some(_), None) => self.value(path, at, c),
            (None, None, Some(_)) => self.cause(path, c),
            _ => {
                self.error(path, at, Problem::OneCondition);
                None
            }
        }
    }

    /// Checks a condition on a usage or a metric.
    fn value(&mut self, path: &str, at: Location, c: schema::Condition) -> Option<Condition> {
        let keys = [("times", Spanned::place(&c.times)), ("within", Spanned::place(&c.within))];
        self.not_here(path, "a usage or a metric", "it counts failures, so it belongs to a `cause`", &keys);
        let during = self.lasting(path, c.during);
        if let Some(usage) = c.usage {
            let keys = [("rate", Spanned::place(&c.rate)), ("absent", Spanned::place(&c.absent))];
            self.not_here(path, "a usage", "it belongs to a `metric`", &keys);
            let usage = usage.value;
            let threshold = self.threshold(path, at, (c.above, c.below), Measure::Usage(usage))?;
            let volume = c.volume.map(|volume| self.label(format!("{path}.volume"), volume));
            return Some(Condition::Usage { usage, volume, threshold, during });
        }
        let metric = c.metric?;
        let name = metric.value;
        if !self.declared.metrics.contains(&name) {
            let nearest = yaml::nearest(&name, self.declared.metrics.iter().map(String::as_str));
            let problem = Problem::NoSuch { list: "metrics", name: name.clone(), nearest };
            self.error(format!("{path}.metric"), metric.referenced, problem);
        }
        if let Some(absent) = c.absent {
            if !absent.value {
                self.error(
                    format!("{path}.absent"),
                    absent.referenced,
                    Problem::Expected { found: "false".to_owned(), expected: "true" },
                );
            }
            let keys =
                [("above", Spanned::place(&c.above)), ("below", Spanned::place(&c.below)), ("rate", Spanned::place(&c.rate))];
            self.not_here(path, "an absent metric", "it has no value", &keys);
            return Some(Condition::Absent { name, during });
        }
        let rate = c.rate.map(|rate| self.rate(&format!("{path}.rate"), rate, &name));
        let number = |amount| match amount {
            Amount::Absolute(n) | Amount::Percent(n) => n,
        };
        let threshold = match self.threshold(path, at, (c.above, c.below), Measure::Metric)? {
            Threshold::Above(amount) => Threshold::Above(number(amount)),
            Threshold::Below(amount) => Threshold::Below(number(amount)),
        };
        Some(Condition::Metric { name, rate, threshold, during })
    }

    fn rate(&mut self, path: &str, rate: Spanned<Time>, metric: &str) -> Duration {
        let at = rate.referenced;
        let (shortest, longest) = RATES;
        let window = self.duration(path.to_owned(), Some(rate), longest, longest);
        if let Some(metric) = self.metrics.iter().find(|known| known.name == metric).cloned() {
            self.needs(path, at, metric.kind == MetricKind::Counter, "rate", "a metric of `type: counter`");
            let is_long_enough = window >= shortest.max(2 * metric.every);
            self.needs(path, at, is_long_enough, "rate", "at least 30s, and at least two intervals (`every`) of its metric");
        }
        window
    }

    fn cause(&mut self, path: &str, c: schema::Condition) -> Option<Condition> {
        let keys = [
            ("above", Spanned::place(&c.above)),
            ("below", Spanned::place(&c.below)),
            ("for", Spanned::place(&c.during)),
            ("rate", Spanned::place(&c.rate)),
            ("absent", Spanned::place(&c.absent)),
        ];
        self.not_here(path, "a cause", "a failure has no value; write `times` and `within`", &keys);
        let causes = c.cause?;
        self.not_empty(&format!("{path}.cause"), &causes);
        let mut known = Vec::new();
        for (n, cause) in causes.value.into_iter().enumerate() {
            let failures = || {
                let failures = reason::Start::ALL.iter().filter(|reason| reason.is_failure());
                failures.map(|reason| reason.as_str()).collect::<Vec<_>>().join(", ")
            };
            let problem = match cause.value.parse::<reason::Start>() {
                Ok(reason) if reason.is_failure() => {
                    known.push(reason);
                    continue;
                }
                Ok(found) => Problem::NotAFailure { found, expected: failures() },
                Err(_) => Problem::Variant { found: cause.value, expected: failures() },
            };
            self.error(format!("{path}.cause[{n}]"), cause.referenced, problem);
        }
        let times = c.times.as_ref().map_or(1, |t| self.at_least_one(format!("{path}.times"), t));
        if let Some(times) = c.times.filter(|times| usize::try_from(times.value).is_ok_and(|times| times > MAX_FAILURES)) {
            self.error(format!("{path}.times"), times.referenced, Problem::TooOften(times.value));
        }
        let within = self.duration(format!("{path}.within"), c.within, WITHIN, MAX_TIMEOUT);
        Some(Condition::Cause { causes: known, times, within })
    }

    fn until(&mut self, path: &str, until: Spanned<schema::Until>, when: Option<&Condition>) -> Option<Until> {
        let Spanned { value: u, referenced: at } = until;
        let during = self.lasting(path, u.during);
        let (start, measure) = match when? {
            Condition::Usage { usage, threshold, .. } => (*threshold, Measure::Usage(*usage)),
            Condition::Metric { threshold: Threshold::Above(n), .. } => (Threshold::Above(Amount::Absolute(*n)), Measure::Metric),
            Condition::Metric { threshold: Threshold::Below(n), .. } => (Threshold::Below(Amount::Absolute(*n)), Measure::Metric),
            Condition::Cause { .. } => {
                let why = "a failure has no value that could return to normal";
                self.error(path, at, Problem::NotHere { key: "until", hook: "a cause", why });
                return None;
            }
            Condition::Absent { .. } => {
                let why = "it ends when the metric has a value again";
                self.error(path, at, Problem::NotHere { key: "until", hook: "an absent metric", why });
                return None;
            }
        };
        let threshold = self.threshold(path, at, (u.above, u.below), measure)?;
        let problem = match (start, threshold) {
            (Threshold::Above(a), Threshold::Below(b)) => exceeds(b, a).then_some(Problem::Overlap("below", "at most")),
            (Threshold::Below(a), Threshold::Above(b)) => exceeds(a, b).then_some(Problem::Overlap("above", "at least")),
            (Threshold::Above(_), Threshold::Above(_)) => Some(Problem::OtherSide("below")),
            (Threshold::Below(_), Threshold::Below(_)) => Some(Problem::OtherSide("above")),
        };
        problem.into_iter().for_each(|problem| self.error(path, at, problem));
        Some(Until { threshold, during })
    }

    fn threshold(
        &mut self,
        path: &str,
        at: Location,
        (above, below): (Option<Spanned<Scalar>>, Option<Spanned<Scalar>>),
        measure: Measure,
    ) -> Option<Threshold<Amount>> {
        match (above, below) {
            (Some(above), None) => self.amount(format!("{path}.above"), above, measure).map(Threshold::Above),
            (None, Some(below)) => self.amount(format!("{path}.below"), below, measure).map(Threshold::Below),
            _ => {
                self.error(path, at, Problem::OneThreshold);
                None
            }
        }
    }

    fn amount(&mut self, path: String, text: Spanned<Scalar>, measure: Measure) -> Option<Amount> {
        let found = match measure {
            Measure::Usage(usage) => scalars::amount(&text.value.0, usage),
            Measure::Metric => scalars::number(&text.value.0).map(Amount::Absolute),
        };
        if let (Some(amount), Measure::Usage(usage)) = (found, measure)
            && let Some(doubt) = scalars::doubt_about_amount(&text.value.0, amount, usage)
        {
            self.doubt(&path, text.referenced, doubt);
        }
        if found.is_none() {
            let example = match measure {
                Measure::Usage(Usage::Cpu) => "a percentage of the limit or a number of cores, such as 85%, 500m or 1.5",
                Measure::Usage(Usage::Memory) => "a percentage of the limit or a number of bytes, such as 85% or 512Mi",
                Measure::Usage(Usage::Throttling) => "a percentage of the time, such as 25%",
                Measure::Usage(Usage::Disk) => "a percentage of the volume or a number of bytes, such as 85% or 10Gi",
                Measure::Metric => "a number, such as 100 or 0.5",
            };
            self.error(path, text.referenced, Problem::NotAnAmount(text.value.0, example));
        }
        found
    }

    /// Checks how far `resize` goes. `used` says whether the rule has it in `do`.
    fn resize(&mut self, path: &str, resize: Spanned<schema::Resize>, used: bool, when: Option<&Condition>) -> Action {
        let Spanned { value: schema::Resize { cpu, memory, disk }, referenced: at } = resize;
        self.needs(path, at, used, "resize", "`resize` in `do`: the action that it bounds");
        if let Some(disk) = disk {
            let others = [("cpu", Spanned::place(&cpu)), ("memory", Spanned::place(&memory))];
            self.not_here(path, "disk", "a full volume says nothing about it, so write a second rule", &others);
            return self.expansion(&format!("{path}.disk"), disk, when);
        }
        if cpu.is_none() && memory.is_none() {
            self.error(path, at, Problem::NoResource);
        }
        let given = [(Resource::Cpu, cpu), (Resource::Memory, memory)];
        let given = given.into_iter().filter_map(|(resource, growth)| Some((resource, growth?)));
        let growths =
            given.filter_map(|(of, growth)| Some((of, self.growth(&format!("{path}.{}", of.as_str()), growth.value, of)?)));
        Action::Resize(growths.collect())
    }

    /// Checks `resize.disk`. Only a percentage falls when the volume grows, so any other condition would expand it to its `max`.
    fn expansion(&mut self, path: &str, disk: Spanned<schema::Growth>, when: Option<&Condition>) -> Action {
        let is_percentage = |when: &Condition| {
            matches!(when, Condition::Usage { usage: Usage::Disk, threshold: Threshold::Above(Amount::Percent(_)), .. })
        };
        let needed = "a percentage of the volume in `when`, such as {usage: disk, above: 80%}";
        self.needs(path, disk.referenced, when.is_none_or(is_percentage), "disk", needed);
        let max = self.volume_size(format!("{path}.max"), &disk.value.max);
        let amount = disk.value.by.as_ref().filter(|by| !by.value.0.ends_with('%'));
        let has_step = amount.is_none_or(|by| self.volume_size(format!("{path}.by"), by).is_some());
        let growth = max.filter(|_| has_step).and_then(|_| self.growth(path, disk.value, Resource::Memory));
        Action::Expand(growth.unwrap_or(Growth { by: STRIDE, max: 0 }))
    }

    fn growth(&mut self, path: &str, growth: schema::Growth, of: Resource) -> Option<Growth> {
        let quantity = |text: &str| quantity::parse(text, of).filter(|amount| *amount > 0);
        let max = quantity(&growth.max.value.0);
        if max.is_none() {
            let example = match of {
                Resource::Cpu => "a number of cores, such as 500m or 4",
                Resource::Memory => "a number of bytes, such as 512Mi or 2Gi",
            };
            self.error(format!("{path}.max"), growth.max.referenced, Problem::NotAnAmount(growth.max.value.0, example));
        }
        let Some(by) = growth.by else { return max.map(|max| Growth { by: STRIDE, max }) };
        let stride = match by.value.0.strip_suffix('%') {
            Some(percent) => scalars::whole(percent).filter(|n| (1..=1000).contains(n)).map(Stride::Percent),
            None => quantity(&by.value.0).map(Stride::Absolute),
        };
        if stride.is_none() {
            let example = match of {
                Resource::Cpu => "a whole percentage of the limit or a number of cores, such as 25% or 500m",
                Resource::Memory => "a whole percentage of the limit or a number of bytes, such as 25% or 256Mi",
            };
            self.error(format!("{path}.by"), by.referenced, Problem::NotAnAmount(by.value.0, example));
        }
        Some(Growth { by: stride?, max: max? })
    }

    fn action(&mut self, path: &str, action: Spanned<schema::Action>, resize: Option<&Action>) -> Action {
        let at = action.referenced;
        let hooks = &self.declared.hooks;
        let (there, what, needed) = match &action.value {
            schema::Action::Shed => (self.declared.traffic, "shed", "`traffic.services`: which Services stop sending"),
            schema::Action::Rejoin => (hooks.contains("rejoin"), "rejoin", "`hooks.rejoin`"),
            schema::Action::Switchover => (hooks.contains("switchover"), "switchover", "`hooks.switchover`"),
            schema::Action::Freeze => (hooks.contains("freeze"), "freeze", "`hooks.freeze`"),
            schema::Action::Resize => (
                resize.is_some(),
                "resize",
                "`resize` in the rule: the resources to raise, each with its `max`, such as {memory: {by: 25%, max: 2Gi}}",
            ),
            schema::Action::Recreate | schema::Action::Run(_) => (true, "", ""),
        };
        self.needs(path, at, there, what, needed);
        match action.value {
            schema::Action::Shed => Action::Shed,
            schema::Action::Rejoin => Action::Rejoin,
            schema::Action::Recreate => Action::Recreate,
            schema::Action::Resize => resize.cloned().unwrap_or(Action::Resize(BTreeMap::new())),
            schema::Action::Switchover => Action::Switchover,
            schema::Action::Freeze => Action::Freeze,
            schema::Action::Run(task) => Action::Run(self.task_name(format!("{path}.run"), task)),
        }
    }

    fn task_name(&mut self, path: String, task: Spanned<String>) -> String {
        if !self.declared.tasks.contains(&task.value) {
            let nearest = yaml::nearest(&task.value, self.declared.tasks.iter().map(String::as_str));
            let problem = Problem::NoSuch { list: "tasks", name: task.value.clone(), nearest };
            self.error(path, task.referenced, problem);
        }
        task.value
    }

    /// Checks the time `for`. Default: no wait.
    fn lasting(&mut self, path: &str, during: Option<Spanned<Time>>) -> Duration {
        self.duration(format!("{path}.for"), during, Duration::ZERO, MAX_TIMEOUT)
    }
}

/// Whether `a` is more than `b`, if the two can be compared.
fn exceeds(a: Amount, b: Amount) -> bool {
    match (a, b) {
        (Amount::Percent(a), Amount::Percent(b)) | (Amount::Absolute(a), Amount::Absolute(b)) => a > b,
        _ => false,
    }
}
