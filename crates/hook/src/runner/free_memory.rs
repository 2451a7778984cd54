//! Ends a command before it takes the last memory of its container.
//!
//! A command counts towards the memory limit of the application's container. If both together exceed it, the kernel may kill the application,
//! and with cgroup v2 it kills everything in the container (`memory.oom.group`), whatever the command's `oom_score_adj` is. A limit on what a
//! command may allocate (`RLIMIT_DATA`) is no remedy: Go, Java and Node reserve some hundred MiB that they never use. So the memory that is really
//! left is read again and again, more often the less there is.

use alloc::format;
use alloc::string::String;

use super::cgroup::Memory;
use super::clock::monotonic_ms;
use super::environment::Environment;
use super::proc;

/// What the fastest program fills in a millisecond, in bytes.
const FILLED_PER_MS: u64 = 8 << 20;
/// Shortest and longest time between two readings, in milliseconds. Each takes about 30 µs.
const SHORTEST_MS: u64 = 2;
const LONGEST_MS: u64 = 200;
/// How late a reading may be, in milliseconds: at least, and on a busy node.
const LATE_MS: [u64; 2] = [4, 20];
/// The part of the free memory, one in this many, that a growing command may not take.
const RESERVE: u64 = 16;
/// The part of its own memory, one in this many, that a command may take at once.
const SPURT: u64 = 4;
/// How much longer than reading the memory of a command that does not grow is the time until it is read again.
const CALM: u64 = 20;
/// A command that uses less than this is never the one that needs too much: a shell, or a client that asks one question.
const MODEST: u64 = 3 << 20;
/// A probe is not started with less than this, which a shell with a small client takes.
const LEAST: u64 = 1 << 20;

/// The memory that a command finds free in its container.
pub(super) struct FreeMemory {
    memory: Memory,
    /// Free bytes when the command was started.
    at_first: u64,
    /// Free bytes at the last reading.
    left: u64,
    /// What the command itself used then. `None` as long as there is enough for all processes.
    own: Option<u64>,
    /// When that was (monotonic milliseconds).
    read: u64,
    /// When to read it again.
    due: u64,
}

impl FreeMemory {
    /// `None` if the container has no limit.
    pub(super) fn of(env: &Environment) -> Option<Self> {
        let memory = Memory::of(env);
        let (left, now) = (memory.free()?, monotonic_ms());
        Some(Self { memory, at_first: left, left, own: None, read: now, due: now })
    }

    /// Why a probe cannot even be started, if that is the case.
    pub(super) fn is_missing(&self) -> Option<String> {
        (self.left < LEAST).then(|| format!("the container has only {} KiB of memory left", self.left >> 10))
    }

    /// How long the command may run until the next reading, in milliseconds.
    pub(super) fn lasts_ms(&self) -> u64 {
        self.due.saturating_sub(monotonic_ms())
    }

    /// Reads what is left, if it is time. Returns whether the command may use it up before the next reading, if it goes on at this speed.
    ///
    /// The application takes memory too, for example while it loads its data and a hook waits for that. So once it may be used up, the command's
    /// own memory is compared between two readings.
    pub(super) fn is_exhausted(&mut self) -> bool {
        let now = monotonic_ms();
        if now < self.due {
            return false;
        }
        let Some(left) = self.memory.free() else { return false };
        let within = now.saturating_sub(self.read).max(1);
        let [least, most] = LATE_MS;
        let late = (now - self.due).clamp(least, most);
        let next = (left / FILLED_PER_MS).clamp(SHORTEST_MS, LONGEST_MS);
        let taken = self.left.saturating_sub(left);
        let soon = |taken: u64| taken * (next + late) / within;
        (self.left, self.read, self.due) = (left, now, now + next);
        if left > soon(taken).max(self.at_first / RESERVE) {
            self.own = None;
            return false;
        }
        let own = proc::descendants().into_iter().filter_map(proc::own_memory).sum();
        let Some(before) = self.own.replace(own) else {
            self.due = now + SHORTEST_MS;
            return false;
        };
        if own <= before {
            // Among hundreds of processes, these readings take milliseconds.
            self.due = now + (CALM * (monotonic_ms() - now)).clamp(next, LONGEST_MS);
            return false;
        }
        own > MODEST && left <= soon(own - before).max((self.at_first / RESERVE).min(own / SPURT))
    }

    /// The reason for the end of a command, for its standard error.
    pub(super) fn complaint(&self) -> String {
        format!("\nout of memory: {} MiB were free in the container, and the command needed more\n", self.at_first >> 20)
    }
}
