//! Starts a claimed run in its pod, and waits for its outcome or a signal.

use std::convert::Infallible;
use std::time::Duration;

use guardian_core::lifecycle::refusal;
use guardian_hook::protocol::{Outcome, Refusal, RunResult, Streamed};
use tokio::time::{MissedTickBehavior, interval, sleep};

use super::super::signals::Signals;
use super::printer::Printer;
use super::report::End;
use crate::controller::{Order, PodExec};
use crate::errors;
use crate::mutex::Mutex;

/// How often the runner is asked again, with the same run ID, after the connection was lost. This is enough while API servers are replaced
/// one after another; after that, the controller takes over.
const ASK_AGAIN: u32 = 3;
/// Pause before asking again.
const PAUSE: Duration = Duration::from_secs(2);
/// Interval at which the status line is updated.
const TICK: Duration = Duration::from_secs(1);

/// Waits until the run has ended, its runner cannot be reached any more, or a signal arrives.
pub(super) async fn wait(exec: &PodExec, order: &Order, printer: &mut Printer, signals: &mut Signals) -> End {
    let printer = Mutex::new(printer);
    let mut tries_left = ASK_AGAIN;
    loop {
        let mut heard = |streamed: &Streamed| printer.lock().take(streamed);
        let mut raw = |bytes: &[u8]| printer.lock().take_raw(bytes);
        let asked = tokio::select! {
            asked = exec.run_heard(order, &mut heard, &mut raw) => asked,
            never = show(&printer) => match never {},
            number = signals.recv() => return End::Interrupted(number),
        };
        let is_first = tries_left == ASK_AGAIN;
        let lost = match asked {
            Ok(Outcome { result: RunResult::Refused { why: why @ Refusal::StillRunning }, .. }) => refusal(&why),
            Ok(outcome) => return End::Ended(outcome),
            Err(error) if is_first && error.is_before_the_request() => {
                let result = RunResult::NotStarted { message: errors::chain(&error) };
                return End::Ended(Outcome::of(&order.request.run_id, result));
            }
            Err(error) => errors::chain(&error),
        };
        if tries_left == 0 {
            return End::Lost(lost);
        }
        tries_left -= 1;
        printer.lock().lost(&lost);
        tokio::select! {
            () = sleep(PAUSE) => {}
            number = signals.recv() => return End::Interrupted(number),
        }
    }
}

/// Keeps the status line up to date.
async fn show(printer: &Mutex<&mut Printer>) -> Infallible {
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        printer.lock().show();
    }
}
