//! The rules of a policy: they take actions while a value is beyond a threshold, and undo them afterwards.
//!
//! A triggered rule is kept in the ledger, once for each pod, until it has ended and is undone. Its actions are taken in order: the next one only
//! if the previous one has had its time and the value is still beyond the threshold (by cause: only after another failure). A rule also ends when
//! the policy no longer contains it, and when nothing has been measured for [`GONE`].

mod causes;
mod freeze;
mod key;

use std::collections::BTreeMap;
use std::time::Duration;

pub use freeze::thaws;
use guardian_ledger::names::{FREEZE, RECREATE, SWITCHOVER};
use guardian_ledger::{Episode, Record, TriggeredRule, Verdict};
use guardian_objects::quantity;
use guardian_policy::{Action, Budget, Condition, Growth, Resource, Rule, reason};
use jiff::{SignedDuration, Timestamp};
use key::{NAME, rule_of, subject};

use super::{hand_over, recreate, resize, traffic};
use crate::driver::change::{Change, RuleChange};
use crate::driver::effect::Effect;
use crate::driver::scenario::{OpenEpisode, Scenario};
use crate::driver::step::Step;
use crate::driver::view::{MAX_BACKOFF, Next, View, later, note, step};
use crate::driver::{attempt, data_origin, repeats, target};
use crate::observed::Pod;
use crate::observed::gauge::{Gauge, rule_key};

// More memory runs nothing in the pod, and may be what a task needs to end.
pub(crate) const SCENARIO: Scenario =
    Scenario { advance, begin, shares_pod: |_, open, new| new.hook == resize::NAME && open.is_command(), ..Scenario::of(NAME) };

/// How often the rules of a StatefulSet are evaluated, without any event: as often as roles are read by default.
const EVERY: SignedDuration = SignedDuration::from_secs(5);
/// A value older than this triggers nothing: four default intervals of a metric (15 s).
const FRESH: SignedDuration = SignedDuration::from_secs(60);
/// When nothing has been measured for this long, a rule is undone: it is unknown whether it still helps. Three intervals of its metric, if those
/// are longer.
const GONE: SignedDuration = SignedDuration::from_mins(5);
/// The minimum time for an action to take effect before the next one is taken.
const PATIENCE: SignedDuration = SignedDuration::from_secs(30);

/// A rule that is triggered again so soon after it has recreated the pod, beside the time for which its condition must hold, has not been helped by that.
const HELPED_AFTER: SignedDuration = SignedDuration::from_mins(10);

fn begin(view: &View<'_>, _: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    let rules = view.policy.map_or(&[][..], |policy| &policy.rules);
    all.extend(causes::counted(view, rules));
    for (key, triggered) in &view.ledger.rules {
        let pod = view.observed.pods.values().find(|pod| pod.uid == triggered.pod_uid);
        all.extend(go_on(view, key, triggered, rules.iter().find(|rule| rule.name == triggered.rule), pod));
    }
    for rule in rules {
        // How many more pods the rule may act on now.
        let mut left = rule.budget.as_ref().map_or(usize::MAX, |budget| view.ledger.left(&rule.name, budget, view.now));
        for (_, pod) in view.observed.staying().filter(|(_, pod)| !pod.terminating()) {
            all.extend(trigger(view, rule, pod, &mut left));
        }
    }
    if !rules.is_empty() || !view.ledger.rules.is_empty() {
        all.push(Next::Wait { until: later(view.now, EVERY) });
    }
}

/// Decides whether the rule is triggered for this pod.
fn trigger(view: &View<'_>, rule: &Rule, pod: &Pod, left: &mut usize) -> Option<Next> {
    let key = rule_key(&rule.name, &pod.uid);
    let gauge = gauge(view, rule, pod, false)?;
    let since = gauge.when_since?;
    // A full disk may have caused the crash, and then no further measurement comes.
    let cannot_wait = matches!(rule.actions.first(), Some(Action::Expand(_))) && view.has_crashed(pod);
    let is_due = (cannot_wait || view.now >= later(since, during(rule))) && is_fresh(view, &gauge);
    if view.ledger.rules.contains_key(&key) || !is_due {
        return None;
    }
    let because = format!("{} since {}", shown(rule, &gauge), since.strftime("%Y-%m-%dT%H:%M:%SZ"));
    if *left == 0 {
        // Without the value: a hold is reported again whenever its text changes.
        let why =
            format!("rule {} has already acted on as many pods as its budget allows, so pod {} has to wait", rule.name, pod.name);
        return Some(Next::hold(reason::WaitReason::RuleBudget, why));
    }
    *left -= 1;
    let triggered = TriggeredRule {
        rule: rule.name.clone(),
        pod: pod.name.clone(),
        pod_uid: pod.uid.clone(),
        since: view.now,
        undo: rule.undo.clone(),
        ..TriggeredRule::default()
    };
    let record = record(view, &triggered, "triggered", Verdict::Noted, &because);
    let every = rule.budget.as_ref().map(|budget| budget.every);
    let failures_of = matches!(rule.when, Condition::Cause { .. }).then(|| view.observed.ordinal_of(pod)).flatten();
    Some(change(&key, RuleChange::Triggered { triggered: Box::new(triggered), every, failures_of }, Some(record)))
}

/// The value that the rule evaluates in this pod. `triggered` says whether the rule is triggered there.
fn gauge(view: &View<'_>, rule: &Rule, pod: &Pod, triggered: bool) -> Option<Gauge> {
    match &rule.when {
        Condition::Cause { causes, times, within } => {
            causes::gauge(view, &rule.name, (causes.as_slice(), *times, *within), view.observed.ordinal_of(pod)?, triggered)
        }
        Condition::Usage { .. } | Condition::Metric { .. } | Condition::Absent { .. } => {
            view.observed.gauges.get(&rule_key(&rule.name, &pod.uid)).copied()
        }
    }
}

/// Decides what a triggered rule does next.
fn go_on(view: &View<'_>, key: &str, triggered: &TriggeredRule, rule: Option<&Rule>, pod: Option<&Pod>) -> Option<Next> {
    let open = view.ledger.episodes.iter().find(|(id, _)| id.starts_with(&subject(key, triggered)));
    // A freeze lasts until the rule has ended, so that is decided meanwhile.
    let freezes = triggered.over.is_none() && open.is_some_and(|(_, episode)| episode.hook == FREEZE);
    let busy = open.is_some() && !freezes;
    let Some(pod) = pod.filter(|pod| !pod.terminating()) else {
        // What was done to the pod is gone with it.
        let record = record(view, triggered, "ended", Verdict::Noted, "the pod is gone");
        return (!busy).then(|| change(key, RuleChange::Forgotten, Some(record)));
    };
    if busy {
        return None;
    }
    if triggered.over.is_some() {
        return Some(undo(view, key, triggered, pod));
    }
    let gauge = rule.and_then(|rule| gauge(view, rule, pod, true));
    if let Some(why) = is_over(view, triggered, rule, gauge.as_ref()) {
        let record = record(view, triggered, "ended", Verdict::Noted, &why);
        return Some(change(key, RuleChange::Over { at: view.now }, Some(record)));
    }
    let rule = rule.filter(|_| !freezes)?;
    let action = rule.actions.get(usize::try_from(triggered.actions).unwrap_or(usize::MAX))?;
    let patience = during(rule).max(PATIENCE);
    // A time far in the future comes from a controller whose clock was ahead.
    match triggered.acted.filter(|acted| acted.duration_since(view.now) <= patience) {
        Some(acted) if view.now < later(acted, patience) => Some(Next::Wait { until: later(acted, patience) }),
        // The condition is over, or its value is unknown.
        _ if gauge.is_none_or(|gauge| gauge.when_since.is_none() || !is_fresh(view, &gauge)) => None,
        // A failure is an event, not a state: only another one shows that the previous action did not help.
        Some(acted) if matches!(rule.when, Condition::Cause { .. }) && gauge.is_some_and(|g| g.when_since <= Some(acted)) => None,
        _ if *action == Action::Recreate && rule.when.holds_everywhere() => Some(skip(
            view,
            key,
            triggered,
            "every pod uses more than the threshold of this rule, so the rule recreates none of them",
        )),
        _ => act(view, key, triggered, (rule, action), pod),
    }
}

/// Why a rule ends now whose actions are being taken.
fn ended(view: &View<'_>, triggered: &TriggeredRule) -> Option<String> {
    let rule = view.policy.and_then(|policy| policy.rules.iter().find(|rule| rule.name == triggered.rule));
    let pod = view.observed.pods.values().find(|pod| pod.uid == triggered.pod_uid)?;
    let gauge = rule.and_then(|rule| gauge(view, rule, pod, true));
    is_over(view, triggered, rule, gauge.as_ref()).filter(|_| triggered.over.is_none())
}

fn is_over(view: &View<'_>, triggered: &TriggeredRule, rule: Option<&Rule>, gauge: Option<&Gauge>) -> Option<String> {
    let Some(rule) = rule else { return Some("it was removed from the policy".to_owned()) };
    let Some(gauge) = gauge else {
        // A controller that has just started to measure, or does so again after a hold, has no value yet.
        let watched = view.observed.watched;
        let since = if view.is_far_ahead(triggered.since) { watched } else { triggered.since.max(watched) };
        return (view.now >= later(since, gone(view, rule))).then(|| "its value is no longer measured".to_owned());
    };
    if view.now >= later(gauge.at, gone(view, rule)) {
        return Some("its value is no longer measured".to_owned());
    }
    let during = rule.until.as_ref().map_or(SignedDuration::ZERO, |until| signed(until.during));
    let since = gauge.until_since.filter(|since| view.now >= later(*since, during))?;
    Some(format!("{} since {}", shown(rule, gauge), since.strftime("%Y-%m-%dT%H:%M:%SZ")))
}

fn gone(view: &View<'_>, rule: &Rule) -> SignedDuration {
    let (Condition::Metric { name, .. } | Condition::Absent { name, .. }) = &rule.when else { return GONE };
    let metric = view.policy.and_then(|policy| policy.metrics.iter().find(|metric| metric.name == *name));
    metric.map_or(GONE, |metric| GONE.max(signed(metric.every.saturating_mul(3))))
}

fn is_fresh(view: &View<'_>, gauge: &Gauge) -> bool {
    view.now <= later(gauge.at, FRESH)
}

/// Takes one action.
fn act(view: &View<'_>, key: &str, triggered: &TriggeredRule, (rule, action): (&Rule, &Action), pod: &Pod) -> Option<Next> {
    let hook = match action {
        Action::Shed => return Some(shed(view, key, triggered, pod)),
        Action::Run(task) => format!("tasks.{task}"),
        Action::Rejoin if data_origin::is_joining(view, view.observed.ordinal_of(pod)?) => {
            return Some(skip(view, key, triggered, "join has not succeeded in the pod yet"));
        }
        Action::Rejoin => "rejoin".to_owned(),
        Action::Switchover => match hand_over::obstacle(view, pod) {
            Some(why) => return Some(skip(view, key, triggered, why)),
            None => SWITCHOVER.to_owned(),
        },
        Action::Recreate => return Some(recreate(view, key, triggered, rule, pod)),
        Action::Resize(growths) => return Some(resize(view, key, triggered, growths, pod)),
        // `upkeep::expansion` takes the steps.
        Action::Expand(growth) => {
            let what = format!("the PVC may grow in steps up to {}", quantity::size(growth.max));
            let record = record(view, triggered, "continues", Verdict::Noted, &what);
            return Some(change(key, RuleChange::Acted { at: view.now, shed: None, ran: false }, Some(record)));
        }
        Action::Freeze => FREEZE.to_owned(),
    };
    run(view, &format!("{}do{}", subject(key, triggered), triggered.actions), triggered, &hook, pod)
        .or_else(|| Some(skip(view, key, triggered, &format!("there is no pod in which {hook} can run now"))))
}

fn shed(view: &View<'_>, key: &str, triggered: &TriggeredRule, pod: &Pod) -> Next {
    match traffic::shed_for(view, pod, key, &format!("rule {}", triggered.rule)) {
        Ok(shed) => {
            let record = record(view, triggered, "shed the pod", Verdict::Succeeded, "Services send no new connections to it");
            change(
                key,
                RuleChange::Acted { at: view.now, shed: Some((pod.uid.clone(), Box::new(shed))), ran: false },
                Some(record),
            )
        }
        Err(why) => skip(view, key, triggered, &why),
    }
}

/// Recreates the pod, as soon as the quorum and PodDisruptionBudgets allow it.
fn recreate(view: &View<'_>, key: &str, triggered: &TriggeredRule, rule: &Rule, pod: &Pod) -> Next {
    // A failure is an event, not a state: the new pod has failed itself.
    let lasts = !matches!(rule.when, Condition::Cause { .. });
    let is_soon = lasts && triggered.since < later(later(pod.created, during(rule)), HELPED_AFTER);
    // Only if the rule has made this pod. Another one may have replaced it since.
    let just_now = Budget { every: HELPED_AFTER.unsigned_abs(), ..repeats::RECREATED_BY_RULES };
    let left = view.ledger.left(&repeats::recreated_by(&pod.name, &rule.name), &just_now, pod.created);
    if is_soon && left < usize::try_from(repeats::RECREATED_BY_RULES.pods).unwrap_or(usize::MAX) {
        let why = format!("rule {} does not recreate pod {} again: it did so before, which did not help", rule.name, pod.name);
        return Next::hold(reason::WaitReason::BreakerOpen, why);
    }
    // Up to when the rule was triggered, so that the hold does not end as time passes.
    if view.ledger.left(&repeats::recreated(&pod.name), &repeats::RECREATED_BY_RULES, triggered.since) == 0 {
        let (rule, pod, times) = (&triggered.rule, &pod.name, repeats::RECREATED_BY_RULES.pods);
        let why =
            format!("rule {rule} does not recreate pod {pod}: rules have done so {times} times within a day, which did not help");
        return Next::hold(reason::WaitReason::BreakerOpen, why);
    }
    let id = format!("{}do{}", subject(key, triggered), triggered.actions);
    match episode(view, triggered, RECREATE, pod) {
        Some(episode) => step(Step::Open { episode_id: id, episode: Box::new(episode) }),
        None => skip(view, key, triggered, "the pod has not started yet"),
    }
}

/// Raises the limits of the container, if possible.
fn resize(view: &View<'_>, key: &str, triggered: &TriggeredRule, growths: &BTreeMap<Resource, Growth>, pod: &Pod) -> Next {
    let asked = match resize::plan(view, pod, growths) {
        Ok(asked) => asked,
        Err(why) => return skip(view, key, triggered, &why),
    };
    match episode(view, triggered, resize::NAME, pod) {
        Some(episode) => {
            let episode = Box::new(Episode { resize: Some(asked), ..episode });
            step(Step::Open { episode_id: format!("{}do{}", subject(key, triggered), triggered.actions), episode })
        }
        None => skip(view, key, triggered, "the pod has not started yet"),
    }
}

/// An action that cannot be taken counts as one that did not help: the next one follows after the usual wait.
fn skip(view: &View<'_>, key: &str, triggered: &TriggeredRule, why: &str) -> Next {
    let record =
        record(view, triggered, "continues", Verdict::Skipped, &format!("action {} skipped: {why}", triggered.actions + 1));
    change(key, RuleChange::Acted { at: view.now, shed: None, ran: false }, Some(record))
}

/// Runs the next task in `undo`. After the last one, the rule is removed from the ledger.
fn undo(view: &View<'_>, key: &str, triggered: &TriggeredRule, pod: &Pod) -> Next {
    // If no task or hook was run, there is nothing that a task could undo.
    let mut tasks = triggered.undo.iter().filter(|_| triggered.ran);
    let Some(task) = tasks.nth(usize::try_from(triggered.undone).unwrap_or(usize::MAX)) else {
        return change(key, RuleChange::Forgotten, None);
    };
    let hook = format!("tasks.{task}");
    let ended = triggered.over.unwrap_or(view.now);
    // After a failure, the pauses grow with the time that has passed.
    let failed = triggered.acted.filter(|acted| *acted > ended && !view.is_far_ahead(*acted));
    let pause = |failed: Timestamp| failed.duration_since(ended).clamp(PATIENCE, signed(MAX_BACKOFF));
    if let Some(until) = failed.map(|failed| later(failed, pause(failed))).filter(|until| view.now < *until) {
        let why = format!("rule {} is not undone yet, because {hook} has failed: it is tried again", triggered.rule);
        return Next::Hold { until: Some(until), reason: reason::WaitReason::HookFailed, why };
    }
    let again = failed.map(|failed| format!("-{}", failed.duration_since(ended).as_secs())).unwrap_or_default();
    if let Some(next) = run(view, &format!("{}undo{}{again}", subject(key, triggered), triggered.undone), triggered, &hook, pod) {
        return next;
    }
    if view.policy.is_some_and(|policy| policy.run_by_controller(&hook).is_some()) {
        let why = format!("rule {} is not undone yet, because {hook} can run in no pod now", triggered.rule);
        return Next::hold(reason::WaitReason::NoPod, why);
    }
    let record = record(view, triggered, "was not undone", Verdict::Failed, &format!("the policy has no {hook} any more"));
    change(key, RuleChange::Acted { at: view.now, shed: None, ran: false }, Some(record))
}

fn run(view: &View<'_>, id: &str, triggered: &TriggeredRule, name: &str, pod: &Pod) -> Option<Next> {
    let hook = view.policy?.run_by_controller(name)?;
    let ordinal = view.observed.ordinal_of(pod)?;
    let there = target::pods(view.observed, hook.target.as_ref(), ordinal).find(|pod| view.takes(hook, pod))?;
    Some(attempt::claim(view, id, &episode(view, triggered, name, pod)?, hook, there))
}

/// A new episode, before its first attempt.
fn episode(view: &View<'_>, triggered: &TriggeredRule, name: &str, pod: &Pod) -> Option<Episode> {
    let ordinal = view.observed.ordinal_of(pod)?;
    let episode = Episode::about(&pod.name, ordinal, view.start(ordinal, pod)?, view.now).of(NAME, name);
    Some(episode.because(&reason::Start::Rule, format!("rule {}", triggered.rule)))
}

/// Advances a hook, task or other action of a rule.
fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    let of = rule_of(current.view.ledger, current.id);
    let ran = ![resize::NAME, FREEZE].contains(&current.episode.hook.as_str());
    let effect = of.map_or(Effect::Nothing, |(key, _)| Effect::Rule { key: key.clone(), at: current.view.now, ran });
    match current.episode.hook.as_str() {
        // If the pod stays, or was replaced for another reason, the action is not taken yet: the next pass opens it again if it is still due.
        RECREATE => {
            let is_requested = current.episode.next.is_some();
            let why = of.and_then(|(_, triggered)| ended(current.view, triggered)).filter(|_| recreate::is_idle(current));
            if let Some(why) = why {
                return Some(
                    current.close(Verdict::Superseded, &format!("the pod is not recreated, because the rule has ended: {why}")),
                );
            }
            let rule = of.map(|(_, triggered)| triggered.rule.clone()).unwrap_or_default();
            let made = if is_requested { Effect::RecreatedByRule { rule, at: current.view.now } } else { Effect::Nothing };
            return recreate::advance(current, made, Effect::Nothing);
        }
        // Another attempt must not take the role away from the pod that has it now.
        SWITCHOVER if current.run().is_none() => {
            if let Some(why) = current.pod().and_then(|pod| hand_over::obstacle(current.view, pod)) {
                return Some(current.end(current.record(None, Verdict::Superseded, why), effect));
            }
        }
        resize::NAME => return Some(resize::advance(current, effect)),
        FREEZE => return freeze::advance(current, of.map(|(_, triggered)| triggered), effect),
        _ => {}
    }
    let is_between_attempts = current.run().is_none() && current.episode.attempts > 0;
    if let Some(why) = of.and_then(|(_, triggered)| ended(current.view, triggered)).filter(|_| is_between_attempts) {
        let why = format!("it is not tried again, because the rule has ended: {why}");
        return Some(current.end(current.record(None, Verdict::Superseded, &why), effect));
    }
    match current.then(|over| current.end(over.record, effect.clone())) {
        None if is_between_attempts => {
            let record = current.record(None, Verdict::Failed, "there is no pod in which it can run now");
            Some(current.end(record, effect))
        }
        next => next,
    }
}

fn change(key: &str, change: RuleChange, record: Option<Record>) -> Next {
    note(Change::Rule { key: key.to_owned(), change }, record)
}

fn record(view: &View<'_>, triggered: &TriggeredRule, what: &str, verdict: Verdict, why: &str) -> Record {
    let TriggeredRule { rule, pod, pod_uid, since, actions, .. } = triggered;
    let record = Record::new(NAME, &reason::Start::Rule, verdict, format!("rule {rule} {what}: {why}"), view.now);
    record.about(pod, pod_uid).of(format!("{NAME}-{rule}-{}-{what}-{actions}", since.as_millisecond()))
}

fn during(rule: &Rule) -> SignedDuration {
    match &rule.when {
        Condition::Usage { during, .. } | Condition::Metric { during, .. } | Condition::Absent { during, .. } => signed(*during),
        Condition::Cause { .. } => SignedDuration::ZERO,
    }
}

fn shown(rule: &Rule, gauge: &Gauge) -> String {
    let what = match &rule.when {
        Condition::Usage { usage, .. } => usage.as_str().to_owned(),
        Condition::Metric { name, rate: None, .. } => name.clone(),
        Condition::Metric { name, rate: Some(window), .. } => {
            format!("the increase of {name} per second, averaged over {} s,", window.as_secs())
        }
        Condition::Absent { name, .. } if gauge.when_since.is_some() => return format!("{name} has no value"),
        Condition::Absent { name, .. } => return format!("{name} has a value"),
        Condition::Cause { causes, within, .. } => {
            let causes: Vec<&str> = causes.iter().map(|cause| cause.as_str()).collect();
            return format!("failures within {} s: {} ({})", within.as_secs(), gauge.value, causes.join(", "));
        }
    };
    format!("{what} is {:.1}", gauge.value)
}

fn signed(time: Duration) -> SignedDuration {
    SignedDuration::try_from(time).unwrap_or(SignedDuration::MAX)
}

#[cfg(test)]
mod tests;
