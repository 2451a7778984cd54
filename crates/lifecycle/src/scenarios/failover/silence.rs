//! When a failover begins, and whether one could.

use std::collections::BTreeMap;

use guardian_ledger::names::SWITCHOVER;
use guardian_ledger::{Failover, Holder, Verdict};
use guardian_policy::TakeOver;
use guardian_policy::reason::WaitReason;
use guardian_policy::role::Fault;
use jiff::{SignedDuration, Timestamp};

use super::poll::{Poll, seconds};
use super::{ordered, record, write};
use crate::driver::view::{Next, View, later, signed};
use crate::observed::{Container, Pod, ScaleIn};
use crate::scenarios::scale_in;
use crate::upkeep::roles;

/// How long a `switchover` explains that no pod is the primary: as long as an eviction waits for it.
const HAND_OVER: SignedDuration = SignedDuration::from_secs(100);
/// Longest pause before another failover, if the last one was aborted.
const LONGEST_PAUSE: SignedDuration = SignedDuration::from_mins(2);
/// That pause if the replicas could still reach the primary. Asking them again disturbs nothing, and an overloaded primary may die next.
const LONGEST_PAUSE_AFTER_REFUSAL: SignedDuration = SignedDuration::from_secs(15);
/// How long a replica may be away before that is reported: a restart takes less.
const RESTART: SignedDuration = SignedDuration::from_secs(20);
/// How much longer than its timeout a question to a pod on a lost node takes to fail.
const NO_CONNECTION: SignedDuration = SignedDuration::from_secs(10);
/// Kubernetes cuts the times of containers to whole seconds.
const ROUNDING: SignedDuration = SignedDuration::from_secs(1);

/// Notes since when the primary is silent, and opens a failover once that is due and can work.
pub(super) fn next(view: &View<'_>, rules: TakeOver<'_>) -> Option<Next> {
    let outage = &view.ledger.outage;
    let calm = outage.resolved().without_deleted_pods(|uid| view.observed.pods.values().any(|pod| pod.uid == uid));
    let primary = roles::holder(view).filter(|_| !is_at_rest(view));
    let Some((role, holder)) = primary else { return (calm != *outage).then(|| write(calm, None)) };
    if is_heard(view, role, holder.ordinal) {
        return if calm == *outage { warning(view, rules, holder) } else { Some(write(calm, None)) };
    }
    let heard = last_heard(view, rules, holder)?;
    let Some(since) = outage.since else { return Some(write(outage.silent_since(heard), None)) };
    if let Some(until) = Some(due(view, rules, holder, since)).filter(|due| view.now < *due) {
        return Some(Next::Wait { until });
    }
    // It has moved, and the ledger is about to say so.
    if roles::claimants(view, role).any(|(ordinal, version)| ordinal != holder.ordinal && Some(version) > holder.version) {
        return None;
    }
    let lost = format!("the primary {} has not responded since {}", view.observed.pod_name(holder.ordinal), seconds(since));
    let unopened = Failover { lost: holder.ordinal, ..Failover::default() };
    let poll = Poll::of(view, rules, &unopened, &[]);
    let hold = |until, why: &str| {
        let why = format!("{lost}, and no replica is promoted: {why}. {}", poll.advice());
        Some(Next::Hold { until, reason: WaitReason::NoFailover, why })
    };
    if let Some(abort) = &outage.last_abort {
        let longest = if abort.is_refusal { LONGEST_PAUSE_AFTER_REFUSAL } else { LONGEST_PAUSE };
        let pause = (abort.at.duration_since(since) / 2).min(longest).max(signed(rules.after));
        if let Some(until) = view.waits_until(Some(later(abort.at, pause))) {
            return hold(Some(until), &format!("{}; the failover is retried automatically", abort.why));
        }
    }
    if let Some(why) = obstacle(view, rules, holder) {
        return hold(poll.bar_ends(), &why);
    }
    // Its selector is restored in this pass. Until then, the replicas could find the primary without its label.
    if let Some(service) = view.observed.services.iter().find(|service| service.selects && service.switch.is_some()) {
        let why = format!("{lost}, and the failover begins once Service {} selects its role again", service.name);
        return Some(Next::hold(WaitReason::NoFailover, why));
    }
    let failover = open(view, role, holder);
    let is_news = outage.last_abort.as_ref().is_none_or(|abort| !abort.is_refusal);
    let message = format!("{lost}: asking the replicas whether they can reach it");
    let record = is_news.then(|| record(view, &failover, holder.ordinal, Verdict::Noted, &message));
    Some(write(outage.with_failover(failover), record))
}

fn open(view: &View<'_>, role: &str, holder: &Holder) -> Failover {
    let lost = holder.ordinal;
    let reports = view.observed.roles.values().filter_map(|report| report.claim.as_ref());
    let heard = reports.filter(|(claim, _)| claim.role == role).filter_map(|(claim, _)| claim.version);
    let version = heard.chain(holder.version).max().unwrap_or_default().saturating_add(1);
    // The one that was the primary may run although its object is gone, and the next one may just have been let in.
    let before = view.ledger.answered.get(&lost).map(|start| &start.pod_uid);
    let pods = before.into_iter().chain(view.observed.pods.get(&lost).map(|pod| &pod.uid));
    let running: BTreeMap<String, u32> = pods.map(|uid| (uid.clone(), lost)).collect();
    Failover { role: role.to_owned(), lost, version, opened: view.now, since: view.now, running, ..Failover::default() }
}

/// Whether the latest answer of a pod claims the role.
pub(super) fn is_heard(view: &View<'_>, role: &str, ordinal: u32) -> bool {
    let report = view.observed.roles.get(&ordinal).filter(|report| report.silence.is_none());
    report.and_then(|report| report.claim.as_ref()).is_some_and(|(claim, _)| claim.role == role)
}

/// When the primary has last claimed its role. `None` if this controller has not asked it yet.
fn last_heard(view: &View<'_>, rules: TakeOver<'_>, holder: &Holder) -> Option<Timestamp> {
    let Some(report) = view.observed.roles.get(&holder.ordinal) else { return Some(view.now) };
    let Some(silence) = &report.silence else { return report.claim.as_ref().map(|_| report.steady) };
    // The time in which a controller that was frozen has asked nothing is no silence.
    let asked = later(silence.since, -signed(rules.role.every.saturating_add(rules.role.probe.timeout)) - NO_CONNECTION);
    Some(report.claim.as_ref().map_or(report.since, |(_, at)| *at).max(asked))
}

/// Whether no pod is meant to be the primary, or another scenario finds it.
fn is_at_rest(view: &View<'_>) -> bool {
    let shuts_down = scale_in::asked(view).is_some_and(ScaleIn::is_shutdown);
    shuts_down || view.ledger.shutdown.is_some() || view.ledger.restart.is_some()
}

/// When nothing explains the silence any more: at the latest of the deadlines that apply, or at once if none does.
fn due(view: &View<'_>, rules: TakeOver<'_>, holder: &Holder, since: Timestamp) -> Timestamp {
    // Neither a switchover nor a shutdown can end on a node that is gone.
    let is_reached = !is_out_of_reach(view, holder.ordinal);
    let switchover = switchover_deadline(view).filter(|_| is_reached);
    // A primary that has lost its volume cannot come back, so the failover does not wait for it.
    if !roles::holder_has_volume(view.observed, holder) {
        return switchover.unwrap_or(since);
    }
    let pod = view.observed.pods.get(&holder.ordinal).filter(|pod| pod.is_heard_of());
    let container = pod.and_then(|pod| pod.containers.get(view.start_container(pod)));
    let primary = SilentPrimary { since, pod, container, is_killed: fault(view, holder.ordinal) == Some(Fault::Container) };
    let others = [
        switchover,
        ordered::turn_deadline(view, rules, holder, since),
        primary.shutdown_deadline().filter(|_| is_reached),
        primary.recovery_deadline(rules),
    ];
    others.into_iter().flatten().fold(primary.silence_deadline(rules), Timestamp::max)
}

/// Whether no exec reaches the container of a pod, although Kubernetes reports it as running.
pub(super) fn is_out_of_reach(view: &View<'_>, ordinal: u32) -> bool {
    let container = view.observed.pods.get(&ordinal).and_then(|pod| pod.containers.get(view.start_container(pod)));
    fault(view, ordinal).is_some_and(|fault| fault != Fault::Command) && container.is_some_and(|it| it.running_since.is_some())
}

fn fault(view: &View<'_>, ordinal: u32) -> Option<Fault> {
    Some(view.observed.roles.get(&ordinal)?.silence.as_ref()?.fault)
}

/// Until when a running `switchover` explains that no pod is the primary.
fn switchover_deadline(view: &View<'_>) -> Option<Timestamp> {
    view.ledger.runs.values().filter(|run| run.hook == SWITCHOVER).map(|run| later(run.claimed, HAND_OVER)).max()
}

/// What is known about a primary that is silent and still has its volume.
struct SilentPrimary<'a> {
    /// When the primary last claimed its role.
    since: Timestamp,
    /// The pod of the primary. It is `None` if its node does not respond, because its status is outdated then.
    pod: Option<&'a Pod>,
    /// The database's container in that pod.
    container: Option<&'a Container>,
    /// Whether the controller has seen that container end, which the kubelet may not have reported yet.
    is_killed: bool,
}

impl SilentPrimary<'_> {
    /// Until when the primary may be silent without a reason: for `after`. If its container has ended and `recovery` is shorter,
    /// `recovery` applies.
    fn silence_deadline(&self, rules: TakeOver<'_>) -> Timestamp {
        let stays = self.pod.is_some_and(|pod| !pod.terminating());
        let has_ended = self.is_killed || self.container.is_some_and(|container| has_ended_since(container, self.since));
        let patience = if stays && has_ended { rules.after.min(rules.recovery) } else { rules.after };
        later(self.since, signed(patience))
    }

    /// Until when a primary whose pod is being deleted may shut down: to the end of its grace period, while its container runs.
    fn shutdown_deadline(&self) -> Option<Timestamp> {
        self.running_since().and(self.pod?.deleted)
    }

    /// Until when a primary that has restarted may run its crash recovery. A second crash ends that wait.
    fn recovery_deadline(&self, rules: TakeOver<'_>) -> Option<Timestamp> {
        let has_restarted = self.is_during_silence(self.running_since());
        let has_ended_twice = self.is_during_silence(self.container.and_then(|container| container.last.as_ref()?.began));
        (has_restarted && !has_ended_twice).then(|| later(self.since, signed(rules.recovery)))
    }

    fn running_since(&self) -> Option<Timestamp> {
        self.container?.running_since
    }

    /// Whether a container that started at this time did so after the primary was last heard.
    fn is_during_silence(&self, started: Option<Timestamp>) -> bool {
        started.is_some_and(|started| later(started, ROUNDING) > self.since)
    }
}

/// Whether a container has ended after this time. It may have restarted.
pub(super) fn has_ended_since(container: &Container, since: Timestamp) -> bool {
    container.running_since.is_none_or(|started| later(started, ROUNDING) > since)
}

/// Why no pod could take over from this one.
fn obstacle(view: &View<'_>, rules: TakeOver<'_>, holder: &Holder) -> Option<String> {
    if holder.version.is_none() {
        return Some("the command `role` prints no version, which is needed to tell a new primary from the old one".to_owned());
    }
    if let Some((_, pod)) = view.observed.staying().find(|(_, pod)| !pod.is_gated) {
        return Some(format!(
            "pod {} was created before the policy had a failover hook, and could start during a failover: restart the pods",
            pod.name
        ));
    }
    let failover = Failover { lost: holder.ordinal, ..Failover::default() };
    Poll::of(view, rules, &failover, &[]).obstacle()
}

/// Says before it is needed that a failover would not work.
fn warning(view: &View<'_>, rules: TakeOver<'_>, holder: &Holder) -> Option<Next> {
    let why = obstacle(view, rules, holder)?;
    let changes = view.observed.set.ordinals.clone().filter(|ordinal| *ordinal != holder.ordinal).filter_map(|ordinal| {
        let Some(pod) = view.observed.pods.get(&ordinal).filter(|pod| !pod.terminating()) else {
            return view.observed.pods.get(&ordinal).and_then(|pod| pod.stopping_since).or(Some(view.now));
        };
        let report = view.observed.roles.get(&ordinal);
        report.map(|report| report.silence.as_ref().map_or(report.steady, |silence| silence.since)).max(Some(pod.created))
    });
    Some(match view.waits_until(changes.max().map(|at| later(at, RESTART))) {
        Some(until) => Next::Wait { until },
        None => {
            let unopened = Failover { lost: holder.ordinal, ..Failover::default() };
            let why = format!("if the primary were lost now, no replica could be promoted: {why}");
            Next::Hold { until: Poll::of(view, rules, &unopened, &[]).bar_ends(), reason: WaitReason::FailoverUnready, why }
        }
    })
}
