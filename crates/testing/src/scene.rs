//! What a scripted runner says in one exec, and how that ends.

use guardian_hook::protocol::{RunResult, Streamed};

/// What the runner in a pod does for one request.
#[derive(Clone, Debug)]
pub struct Scene {
    /// What it sends before it ends.
    pub says: Vec<Streamed>,
    /// How it ends.
    pub curtain: Curtain,
}

/// How a scene ends.
#[derive(Clone, Debug)]
pub enum Curtain {
    /// With an outcome that contains this standard output.
    Outcome(RunResult, &'static str),
    /// The container has no runner.
    NoRunner,
    /// The connection is lost.
    Cut,
    /// Only when the client disconnects.
    Never,
}
