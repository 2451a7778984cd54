//! The signals that ask a command to end.

use futures::future::OptionFuture;
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::failure::Failure;

/// While this exists, SIGINT, SIGTERM and SIGHUP do not end the process.
pub(crate) struct Signals {
    interrupt: Signal,
    terminate: Signal,
    /// `None` under `nohup`, whose user wants the command to outlive the terminal.
    hang_up: Option<Signal>,
}

impl Signals {
    pub(crate) fn new() -> Result<Self, Failure> {
        let of = |kind| signal(kind).map_err(|error| format!("cannot watch for signals: {error}"));
        let hang_up = (!ignores_hang_up()).then(|| of(SignalKind::hangup())).transpose()?;
        Ok(Self { interrupt: of(SignalKind::interrupt())?, terminate: of(SignalKind::terminate())?, hang_up })
    }

    /// Waits for a signal, and returns its number.
    pub(crate) async fn recv(&mut self) -> u8 {
        tokio::select! {
            _ = self.interrupt.recv() => 2,
            _ = self.terminate.recv() => 15,
            Some(_) = OptionFuture::from(self.hang_up.as_mut().map(Signal::recv)) => 1,
        }
    }
}

/// Whether the process was started with SIGHUP ignored. Only Linux tells that without unsafe code, so elsewhere the signal is left alone.
fn ignores_hang_up() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    ignored.is_none_or(|signals| signals & 1 == 1)
}
