//! Faults of calls.

/// What happens to a call instead of a normal answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// It is rejected with this HTTP status. 429 and 503 ask the client to retry after 30 s.
    Status(u16),
    /// It is executed, but the connection is lost before the answer.
    AnswerLost,
    /// It is not executed, and the connection is lost.
    Cut,
    /// It is not executed, and there is never an answer.
    Silence,
    /// The caller crashes before the call is executed.
    CrashBefore,
    /// The call is executed, but the caller crashes before it gets the answer.
    CrashAfter,
}

impl Fault {
    /// Whether the call is executed despite the fault.
    pub(crate) const fn is_carried_out(self) -> bool {
        self.not_carried_out().is_some()
    }

    /// For faults after the execution: the fault that looks the same to the caller, but without it.
    pub(crate) const fn not_carried_out(self) -> Option<Self> {
        match self {
            Self::AnswerLost => Some(Self::Cut),
            Self::CrashAfter => Some(Self::CrashBefore),
            _ => None,
        }
    }
}
