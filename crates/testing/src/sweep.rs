//! Repeats a scenario with a fault at a different call each time.

use std::fmt;

use crate::api::Call;
use crate::fault::Fault;
use crate::stage::Stage;
use crate::thoroughness::{SILENCE, one_in};

/// The controller is killed before or after a call.
pub const KILLED: [Fault; 2] = [Fault::CrashBefore, Fault::CrashAfter];

/// The same, or a call is rejected or lost.
pub const ANY_FAULT: [Fault; 6] =
    [Fault::CrashBefore, Fault::CrashAfter, Fault::Status(409), Fault::Status(500), Fault::Cut, Fault::AnswerLost];

/// What went wrong in a repetition.
#[derive(Clone, Copy, Debug)]
pub struct Wrong<'a> {
    /// The fault.
    pub fault: Fault,
    /// Number of the call in the scenario, from 0.
    pub number: usize,
    /// The call with this number in the run without faults.
    pub call: &'a Call,
}

/// Runs a scenario with two and with three controllers that act at the same time, then with one controller as in [`each_call`]. In every case,
/// each attempt must be started once and recorded once as in `told`, and then nothing more may happen.
pub async fn sweep(faults: &[Fault], story: impl AsyncFn(&Stage), told: &[&str]) {
    for leaders in [2, 3] {
        let stage = Stage::new();
        let script = async {
            story(&stage).await;
            stage.assert_silence().await;
        };
        stage.play(leaders, script).await;
        assert_told(&stage, told, &format!("{leaders} controllers"));
    }
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        stage.assert_silence_for(SILENCE).await;
        assert_told(stage, told, &wrong);
        let is_complete = stage.said(" Pod ") == told.len() || wrong.call.kind.ends_with(" events");
        assert!(is_complete, "an Event for each: {wrong}: {:#?}", stage.events());
    };
    each_call(faults, story, ends).await;
}

/// Checks the number of attempts, and each record: `REASON VERDICT ATTEMPT`, or `REASON|REASON VERDICT ATTEMPT` if either is right.
fn assert_told(stage: &Stage, told: &[&str], when: &dyn fmt::Display) {
    let context = || format!("{when}: {:#?} {:#?}", stage.history(), stage.api.calls());
    assert_eq!(stage.attempts().len(), told.len(), "{}", context());
    assert_eq!(stage.told().len(), told.len(), "{}", context());
    for (is, expected) in stage.told().iter().zip(told) {
        let (reasons, rest) = expected.split_once(' ').expect("reason and rest");
        assert!(reasons.split('|').any(|reason| *is == format!("{reason} {rest}")), "{is}: {}", context());
    }
}

/// Runs a scenario once without faults, then once for each call and fault. `ends` checks the result of each repetition.
///
/// Calls that only read leave nothing behind, so a fault after such a call is the same as one before it, and only one of them is
/// tried.
pub async fn each_call(faults: &[Fault], story: impl AsyncFn(&Stage), ends: impl AsyncFn(&Stage, Wrong<'_>)) {
    let straight = Stage::new();
    straight.play(1, story(&straight)).await;
    let calls = straight.api.calls();
    assert!(calls.len() > 15, "a story has calls: {calls:?}");
    for (first, fault) in faults.iter().copied().enumerate() {
        let is_the_same = |call: &Call| call.only_reads() && fault.not_carried_out().is_some_and(|other| faults.contains(&other));
        let all = calls.iter().enumerate().filter(|(_, call)| !is_the_same(call));
        for (number, call) in all.skip(first % one_in()).step_by(one_in()) {
            let stage = Stage::new();
            let script = async {
                story(&stage).await;
                ends(&stage, Wrong { fault, number, call }).await;
            };
            stage.play_crashed(number, fault, script).await;
        }
    }
}

impl fmt::Display for Wrong<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} at call {}, {:?}", self.fault, self.number, self.call)
    }
}
