//! Answers probes with the help of a policy's monitor, so that their own programs seldom have to start and log in.
//!
//! Whenever the monitor has no answer, the probe's own program runs.

mod child;

use alloc::string::String;
use alloc::vec::Vec;
use core::cell::Cell;

use super::clock::monotonic_ms;
use super::environment::Environment;
use super::folder::RunnerFolder;
use super::free_memory::FreeMemory;
use super::process::reap_strays;
use super::supervise::another_comes;
use crate::protocol::{Collect, Probe, RunResult, Sample, Tail};
use child::{Child, Reply};

/// The time between two empty lines, which let an idle monitor see whether its session is in somebody's way, in milliseconds.
const TICK_MS: u64 = 1_000;
/// How long the probes run without a monitor after it has ended or hung, in milliseconds.
const RESTART_MS: u64 = 30_000;
/// How long the output of a probe is repeated at most, in milliseconds.
const REPEAT_MS: u64 = 600_000;

const SUCCESS: RunResult = RunResult::Exited { code: 0 };

/// The monitor of one connection.
#[derive(Default)]
pub(super) struct Monitoring {
    child: Option<Child>,
    /// The earliest time of its next start. It is `None` until a request has been answered, because a client may not keep the connection.
    next_start: Option<u64>,
    remembered: Vec<Remembered>,
}

/// What a probe has printed while the monitor reported this state.
struct Remembered {
    probe: Probe,
    state: String,
    output: Tail,
    until: u64,
}

impl Monitoring {
    /// Ends a monitor that the request does not name, or for which the container has no memory.
    pub(super) fn before(&mut self, env: &Environment, request: &Collect) {
        // The runner inherits the processes that the monitor's commands leave behind.
        reap_strays();
        self.child.take_if(|child| Some(&child.monitor) != request.monitor.as_ref());
        if request.monitor.is_some() && FreeMemory::of(env).is_some_and(|free| free.is_missing().is_some()) {
            self.give_up();
        }
    }

    /// Starts the monitor if it is missing. It logs in between two requests, so that this does not count towards the timeout of a probe.
    pub(super) fn after(&mut self, folder: &RunnerFolder, env: &Environment, request: &Collect) {
        let may_start = self.next_start.is_some_and(|time| time <= monotonic_ms());
        self.next_start.get_or_insert(0);
        if let Some(monitor) = &request.monitor
            && self.child.is_none()
            && may_start
        {
            self.remembered.clear();
            self.child = Child::start(folder, env, monitor);
        }
    }

    /// The answer to a probe, within its timeout. `run` runs its own program, and calls its second argument meanwhile.
    pub(super) fn answer(&mut self, probe: &Probe, run: impl Fn(&Probe, &dyn Fn()) -> Sample) -> Sample {
        let begun = monotonic_ms();
        let deadline = begun + probe.timeout_ms;
        let position = self.remembered.iter().position(|known| known.probe.name == probe.name);
        let mut remembered = position.map(|position| self.remembered.swap_remove(position));
        let failure =
            |result, text| Sample { stderr: Tail { text, dropped: 0 }, ..sample(probe, result, Tail::default(), begun) };
        let state = match self.ask(probe, deadline) {
            Reply::Output(output) => return sample(probe, SUCCESS, output, begun),
            Reply::Failure(message) => return failure(RunResult::Exited { code: 1 }, message),
            Reply::TimedOut => return failure(RunResult::TimedOut, "the monitor has not replied".into()),
            Reply::State(state) => Some(state),
            Reply::Run | Reply::Gone => None,
        };
        let still_holds =
            |known: &Remembered| Some(&known.state) == state.as_ref() && known.probe == *probe && begun < known.until;
        if let Some(known) = remembered.take_if(|known| still_holds(known)) {
            let repeated = sample(probe, SUCCESS, known.output.clone(), begun);
            self.remembered.push(known);
            return repeated;
        }
        let timeout_ms = deadline.saturating_sub(monotonic_ms()).max(1);
        let ticked = Cell::new(begun);
        let tick = || {
            if let Some(child) = self.child.as_ref().filter(|_| monotonic_ms() >= ticked.get() + TICK_MS) {
                ticked.set(monotonic_ms());
                child.send("");
            }
        };
        let mut own = run(&Probe { timeout_ms, ..probe.clone() }, &tick);
        own.duration_ms = monotonic_ms() - begun;
        // The state is that from before the run. If it has changed during the run, the program runs once more.
        if let Some(state) = state.filter(|_| own.result == SUCCESS && !own.stdout.text.is_empty()) {
            // A new output may describe a passing trouble, so it has to come twice.
            let is_confirmed = remembered.is_some_and(|known| known.output == own.stdout);
            let until = if is_confirmed { begun + REPEAT_MS } else { 0 };
            self.remembered.push(Remembered { probe: probe.clone(), state, output: own.stdout.clone(), until });
        }
        own
    }

    /// Waits for at most `ms` milliseconds, and returns whether another request has arrived.
    pub(super) fn await_request(&mut self, ms: u64) -> bool {
        let end = monotonic_ms() + ms;
        while let Some(child) = &self.child {
            let tick = monotonic_ms() + TICK_MS;
            if tick >= end {
                break;
            }
            let has_arrived = another_comes(TICK_MS);
            if has_arrived || monotonic_ms() < tick {
                return has_arrived;
            }
            if !child.send("") {
                self.give_up();
            }
        }
        another_comes(end.saturating_sub(monotonic_ms()))
    }

    fn ask(&mut self, probe: &Probe, deadline: u64) -> Reply {
        let child = self.child.as_ref().filter(|child| child.monitor.checks.contains(&probe.name));
        let reply = child.map_or(Reply::Run, |child| child.ask(probe, deadline));
        if matches!(reply, Reply::TimedOut | Reply::Gone) {
            self.give_up();
        }
        reply
    }

    fn give_up(&mut self) {
        self.child = None;
        self.next_start = Some(monotonic_ms() + RESTART_MS);
    }
}

fn sample(probe: &Probe, result: RunResult, stdout: Tail, begun: u64) -> Sample {
    Sample {
        name: probe.name.clone(),
        result,
        duration_ms: monotonic_ms() - begun,
        stdout,
        stderr: Tail::default(),
        age_ms: None,
    }
}
