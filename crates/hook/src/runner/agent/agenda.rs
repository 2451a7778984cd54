//! Schedules the probes, runs each in a child process, and keeps the latest answers.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use rustix::fd::{AsFd, BorrowedFd, OwnedFd};
use rustix::fs::{OFlags, fcntl_setfl};
use rustix::io::{Errno, read};
use rustix::net::{AddressFamily, SocketFlags, SocketType, socketpair};

use crate::metric::{self, Expected, Text};
use crate::protocol::{Agenda, Collected, Family, Repeated, RunResult, Sample, Tail};
use crate::runner::collect;
use crate::runner::environment::{self, Environment};
use crate::runner::files::errno_in_words;
use crate::runner::folder::{Pod, RunnerFolder};
use crate::runner::fork::{Forked, fork};
use crate::runner::stdio::{self, line};

/// A command that takes at least this long, in milliseconds, is slow: from then on, it runs separately from the fast ones.
const SLOW_MS: u64 = 1_000;

/// Shortest interval in milliseconds.
const SHORTEST_MS: u64 = 100;

/// Maximum bytes that a child process may send: an answer of at most 31 KiB as JSON, and a hundred series with at most 4 KiB of labels, plus their
/// names.
const MAX_SAID: usize = 256 * 1024;

/// All probes.
#[derive(Default)]
pub(super) struct Schedule {
    /// Revision of the agenda; empty if there is none.
    pub(super) revision: String,
    env: BTreeMap<String, String>,
    questions: Vec<ScheduledProbe>,
    /// Number of agendas so far.
    pub(super) taken: u64,
}

/// A probe with its state.
pub(super) struct ScheduledProbe {
    asked: Repeated,
    /// When it was added to the agenda. Its intervals are counted from here.
    since: u64,
    due: u64,
    lane: Lane,
    process: Option<ProbeProcess>,
    last: Option<Answer>,
    /// The last answer that could be parsed, if `last` could not.
    earlier: Option<Answer>,
}

/// Only one probe of each lane runs at a time. So a hanging command delays only other slow ones, and the fast ones once.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lane {
    /// Probes that are not metrics: the role.
    Role,
    Quick,
    Slow,
}

/// An answer, with the time when it arrived.
struct Answer {
    /// The line of JSON for the controller.
    line: Vec<u8>,
    /// The text for Prometheus, if the output was valid.
    text: Option<Vec<u8>>,
    at: u64,
}

/// A child process that runs one probe: its end of the socket is the child's standard input and output. Also what it has sent so far.
struct ProbeProcess {
    socket: OwnedFd,
    bytes: Vec<u8>,
    since: u64,
}

impl Schedule {
    /// Replaces the agenda. Unchanged probes keep their answers; new ones are due at once.
    pub(super) fn take(&mut self, agenda: Agenda, now: u64) {
        let Agenda { revision, env, questions, .. } = agenda;
        if self.taken > 0 && revision == self.revision {
            return;
        }
        let mut before = core::mem::take(&mut self.questions);
        if env != self.env {
            before.clear();
        }
        let known = |asked: Repeated| match before.iter().position(|question| question.asked == asked) {
            Some(at) => before.swap_remove(at),
            None => ScheduledProbe::new(asked, now),
        };
        self.questions = questions.into_iter().map(known).collect();
        (self.revision, self.env) = (revision, env);
        self.taken += 1;
    }

    /// Reads what the child processes have sent.
    pub(super) fn read_answers(&mut self, now: u64) {
        for question in &mut self.questions {
            let Some(process) = &mut question.process else { continue };
            if process.has_ended() {
                let (bytes, took) = (core::mem::take(&mut process.bytes), now.saturating_sub(process.since));
                // A child that sent nothing was killed, most likely because of its memory.
                let answer = Answer::read(bytes, now)
                    .unwrap_or_else(|| question.unstarted("the process that asks was killed".into(), now));
                question.answered(answer, took, now);
            }
        }
    }

    /// Starts the probes that are due, at most one per lane.
    pub(super) fn start_due(&mut self, folder: &RunnerFolder, pod: &Pod, env: &Environment, memory: u64, now: u64) {
        for lane in [Lane::Role, Lane::Quick, Lane::Slow] {
            let Some(at) = self.first(lane).filter(|at| self.questions.get(*at).is_some_and(|q| q.due <= now)) else { continue };
            let Some(question) = self.questions.get_mut(at) else { continue };
            let mut env = env.clone();
            environment::set(&mut env, &self.env);
            match ProbeProcess::start((folder, pod), &env, &question.asked, memory, now) {
                Ok(process) => question.process = Some(process),
                Err(e) => question.answered(question.unstarted(errno_in_words(e), now), 0, now),
            }
        }
    }

    /// When the next probe is due that can be started.
    pub(super) fn next_due(&self) -> Option<u64> {
        let firsts = [Lane::Role, Lane::Quick, Lane::Slow].into_iter().filter_map(|lane| self.first(lane));
        firsts.filter_map(|at| self.questions.get(at)).map(|question| question.due).min()
    }

    /// The sockets of the running child processes.
    pub(super) fn sockets(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        self.questions.iter().filter_map(|question| question.process.as_ref()).map(|process| process.socket.as_fd())
    }

    pub(super) fn questions(&self) -> &[ScheduledProbe] {
        &self.questions
    }

    /// The next probe of a lane; `None` while one is running.
    fn first(&self, lane: Lane) -> Option<usize> {
        let of_lane = || self.questions.iter().enumerate().filter(|(_, question)| question.lane == lane);
        if of_lane().any(|(_, question)| question.process.is_some()) {
            return None;
        }
        of_lane().min_by_key(|(_, question)| question.due).map(|(at, _)| at)
    }
}

impl ScheduledProbe {
    fn new(asked: Repeated, now: u64) -> Self {
        let lane = if asked.metric.is_some() { Lane::Quick } else { Lane::Role };
        Self { asked, since: now, due: now, lane, process: None, last: None, earlier: None }
    }

    pub(super) fn asked(&self) -> &Repeated {
        &self.asked
    }

    /// How long it has been in the agenda, in milliseconds.
    pub(super) fn waits_for(&self, now: u64) -> u64 {
        now.saturating_sub(self.since)
    }

    /// The latest answer as a line of JSON, and how many milliseconds ago it arrived.
    pub(super) fn last(&self, now: u64) -> Option<(&[u8], u64)> {
        self.last.as_ref().map(|answer| (answer.line.as_slice(), now.saturating_sub(answer.at)))
    }

    /// The latest valid metric, unless it is stale. Like the controller, this serves it for three intervals, but at least 15 s.
    pub(super) fn text(&self, now: u64) -> Option<&[u8]> {
        let stale = self.asked.every_ms.saturating_mul(3).max(STALE_MS);
        let fresh = [&self.last, &self.earlier].into_iter().flatten().filter(|answer| now.saturating_sub(answer.at) <= stale);
        fresh.filter_map(|answer| answer.text.as_deref()).next()
    }

    /// Whether the latest answer was valid and is not stale.
    pub(super) fn is_up(&self, now: u64) -> bool {
        self.last.as_ref().is_some_and(|answer| answer.text.is_some()) && self.text(now).is_some()
    }

    fn answered(&mut self, answer: Answer, took: u64, now: u64) {
        self.process = None;
        let every = self.asked.every_ms.max(SHORTEST_MS);
        self.due = self.since + (self.waits_for(now) / every + 1) * every;
        if self.lane != Lane::Role {
            self.lane = if took >= SLOW_MS { Lane::Slow } else { Lane::Quick };
        }
        if answer.text.is_some() {
            self.earlier = None;
        } else if self.last.as_ref().is_some_and(|last| last.text.is_some()) {
            self.earlier = self.last.take();
        }
        self.last = Some(answer);
    }

    fn unstarted(&self, message: String, now: u64) -> Answer {
        let (name, result) = (self.asked.probe.name.clone(), RunResult::NotStarted { message });
        let (stdout, stderr) = (Tail::default(), Tail::default());
        let sample = Sample { name, result, duration_ms: 0, stdout, stderr, age_ms: None };
        Answer { line: line(&Collected::Probe(sample)), text: None, at: now }
    }
}

/// Time after which a metric with a short interval is stale, in milliseconds.
const STALE_MS: u64 = 15_000;

/// Separates the JSON line of a child process from the text for Prometheus, if there is one.
const READ: u8 = b'+';

impl Answer {
    /// Parses what [`answer`] returns.
    fn read(mut bytes: Vec<u8>, at: u64) -> Option<Self> {
        let end = bytes.iter().position(|b| *b == b'\n')?;
        let rest = bytes.get(end + 1..).unwrap_or_default();
        let text = rest.strip_prefix(&[READ]).map(<[u8]>::to_vec);
        bytes.truncate(end);
        bytes.shrink_to_fit();
        Some(Self { line: bytes, text, at })
    }
}

/// Runs a probe, and returns the answer as a line of JSON, followed by the text for Prometheus.
fn answer((folder, pod): (&RunnerFolder, &Pod), env: &Environment, asked: &Repeated, memory: u64) -> Vec<u8> {
    let sample = collect::ask(folder, env, &asked.probe, memory, &|| ());
    let whole = sample.result == RunResult::Exited { code: 0 } && sample.stdout.dropped == 0;
    let text = asked.metric.as_ref().filter(|_| whole).and_then(|family| exposed(family, &sample.stdout.text, pod));
    let mut answer = line(&Collected::Probe(sample));
    if let Some(text) = text {
        answer.push(READ);
        answer.extend_from_slice(text.as_bytes());
    }
    answer
}

/// The output of a command in Prometheus' text format, as the controller serves it; `None` if it is invalid.
fn exposed(family: &Family, output: &str, pod: &Pod) -> Option<String> {
    let Family { name, kind, help, labels } = family;
    let reading = metric::parse(Expected { name, kind: *kind, labels }, output).ok()?;
    let mut text = Text::default();
    for (values, value) in &reading.series {
        let own = labels.iter().map(String::as_str).zip(values.iter().map(String::as_str));
        text.add((name, *kind, help), pod.labels().into_iter().chain(own), value);
    }
    Some(text.finish())
}

impl ProbeProcess {
    /// Starts a child process. Its end of the socket is its standard input and output, so if the agent exits or drops the probe,
    /// the child loses its client and ends.
    fn start(place: (&RunnerFolder, &Pod), env: &Environment, asked: &Repeated, memory: u64, now: u64) -> Result<Self, Errno> {
        let (socket, theirs) = socketpair(AddressFamily::UNIX, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
        fcntl_setfl(&socket, OFlags::NONBLOCK)?;
        match fork(&theirs)? {
            Forked::Child(child) => {
                stdio::print(&answer(place, env, asked, memory));
                child.leave(0)
            }
            Forked::Parent(_) => Ok(Self { socket, bytes: Vec::new(), since: now }),
        }
    }

    /// Reads from the child, and returns whether it has finished.
    fn has_ended(&mut self) -> bool {
        let mut piece = [0; 4096];
        loop {
            match read(&self.socket, &mut piece) {
                Ok(n @ 1..) => self.bytes.extend_from_slice(piece.get(..n).unwrap_or_default()),
                Err(Errno::INTR) => {}
                Err(Errno::AGAIN) => return false,
                Ok(_) | Err(_) => return true,
            }
            if self.bytes.len() > MAX_SAID {
                self.bytes.clear();
                return true;
            }
        }
    }
}
