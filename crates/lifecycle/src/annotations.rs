//! Answers the annotations with which a person asks for a switchover, approves an update, or accepts the data.
//!
//! Each value names what it answers, and the ledger remembers it, so an old annotation in Git does nothing.

#[cfg(test)]
mod tests;

use guardian_ledger::{AnsweredRequest, Fingerprint, Record, Verdict};
use guardian_objects::names;
use guardian_policy::reason;

use crate::driver::change::{Change, Granted};
use crate::driver::step::Step;
use crate::driver::view::{Decision, View};
use crate::scenarios::hand_over;

/// What becomes of a request.
enum Answer {
    /// The clause says what happens.
    Granted(Granted, String),
    /// The clause says why nothing happens.
    Declined(String),
    /// The controller has not seen enough yet.
    Later,
}

pub(crate) fn answer(view: &View<'_>, decision: &mut Decision) {
    for annotation in names::REQUESTS {
        let value = view.observed.set.requests.get(annotation);
        if value == view.ledger.requests.get(annotation).map(|answered| &answered.value) {
            continue;
        }
        let Some(value) = value else {
            decision
                .steps
                .push(Step::Note { change: Change::Request { annotation, answered: None, granted: None }, record: None });
            continue;
        };
        let (granted, verdict, result) = match judge(view, annotation, value) {
            Answer::Granted(granted, result) => (Some(granted), Verdict::Succeeded, result),
            Answer::Declined(why) => (None, Verdict::Superseded, format!("nothing is done, because {why}")),
            Answer::Later => continue,
        };
        let answered = AnsweredRequest { value: value.clone(), granted: granted.is_some().then_some(view.now) };
        let message = format!("{annotation}={value}: {result}");
        let record =
            Record::new("request", &reason::Start::Requested, verdict, message, view.now).of(format!("request-{}", view.now));
        let change = Change::Request { annotation, answered: Some(answered), granted: granted.map(Box::new) };
        decision.steps.push(Step::Note { change, record: Some(record) });
    }
}

fn judge(view: &View<'_>, annotation: &str, value: &str) -> Answer {
    match annotation {
        names::ACCEPT_DATA => acceptance(view, value),
        _ if view.policy.is_none() => Answer::Later,
        names::SWITCHOVER_FROM => switchover(view, value),
        _ => update(view, value),
    }
}

fn switchover(view: &View<'_>, value: &str) -> Answer {
    if view.policy.is_some_and(|policy| policy.hooks.switchover.is_none()) {
        return Answer::Declined("the policy has no hook `switchover`".to_owned());
    }
    let Some(pod) = view.observed.pods.values().find(|pod| pod.uid == hand_over::requested_pod(value)) else {
        return Answer::Declined("no pod has this UID".to_owned());
    };
    match hand_over::obstacle(view, pod) {
        None => Answer::Granted(Granted::Switchover, format!("a switchover moves the role away from pod {}", pod.name)),
        Some(why) => Answer::Declined(format!("{why}. To ask again later, add /2 to the value")),
    }
}

fn update(view: &View<'_>, revision: &str) -> Answer {
    match &view.observed.set.revision {
        None => Answer::Later,
        Some(present) if present == revision => {
            Answer::Granted(Granted::Update(present.clone()), "the update may begin".to_owned())
        }
        Some(present) => Answer::Declined(format!("the template has the revision {present}")),
    }
}

fn acceptance(view: &View<'_>, doubt: &str) -> Answer {
    match view.ledger.doubt_id() {
        _ if view.ledger.running_load().is_some() || view.ledger.open_exchange().is_some() => Answer::Later,
        None => Answer::Declined("the data is not in doubt".to_owned()),
        Some(present) if present != doubt => Answer::Declined(format!("the present doubt about the data has the ID {present}")),
        Some(_) => {
            let volumes = view.observed.volumes.values().map(|volume| Fingerprint::short(&volume.uid)).collect();
            let data =
                Fingerprint { time: view.now, installation: view.observed.set.uid.clone(), volumes, ..Fingerprint::default() };
            Answer::Granted(Granted::Data(data), "the present data is accepted".to_owned())
        }
    }
}
