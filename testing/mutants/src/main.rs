//! Finds small changes of the code that no test notices, such as another operator, or a `match` without one of its arms. Then the code is not tested, or not
//! needed.
//!
//! All changes are compiled at once, each behind a switch, so that one costs the time of a few tests instead of a build. Each test first runs alone, to see
//! which changes it reaches. Then each change runs the tests that reach it until one fails. Left out are changes that do not compile, and those of constants,
//! which are computed before there is a switch.
//!
//! `make mutants` changes the core, and runs its tests and those of `guardian-testing`. This command changes the controller's part of the ledger instead:
//! `cargo run -p guardian-mutants -- --test guardian-testing --skip webhook -- --package stateful-guardian --file src/controller/ledger.rs`
//!
//! # Changes of the core that no test can notice
//! - They only save time: `admission/json.rs` (`bytes`, `plain`), `digest.rs` (`number`, `last`), `patch.rs`, `tree.rs` (`is_same`), `template.rs`
//!   (`has_none_of_ours`), `strip.rs` (`has_empty`), the first filter for similar names in `policy/yaml.rs`.
//! - Another check finds the same: `admission/record.rs` (`complete`), `template.rs` (`owns_volume`).
//! - A bound that is met exactly, where either answer is right: `ledger.rs` (`write`), `causes.rs` (`gauge`), `quantity.rs`, `policy/parse/hooks.rs`
//!   (`pod_hooks`).
//! - What cannot be there or is not shown: `seconds` of another handler in `admission/plan/pre_stop.rs`, names of inlined types in `policy/schema/value.rs`.
//! - Only a test that is left out notices them: the limit for the memory of a template, `admission/json.rs` (`count`), `shape.rs` (`template`).

mod build;
mod mutant;
mod schema;
mod trial;

use std::collections::BTreeMap;
use std::io::{IsTerminal as _, Write as _};
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Parser as _;
use rustix::process::{Resource, Rlimit, setrlimit};

use trial::Fate;

/// What a test may use, because a mutant can make it fill the memory.
const MEMORY: u64 = 4 << 30;
/// Less than this needs no progress.
const SILENT: Duration = Duration::from_secs(2);

/// Find small changes of the code that no test notices
#[derive(Debug, clap::Parser)]
struct Arguments {
    /// Fail if the tests notice less than this share of the changes, in percent
    #[arg(long, default_value_t = 90)]
    least: usize,
    /// The package to test
    #[arg(long = "test", default_value = "guardian-core")]
    packages: Vec<String>,
    /// Leave out the tests whose names contain this
    #[arg(long)]
    skip: Vec<String>,
    /// What `cargo mutants --list` takes, for example: --file 'core/src/ledger/*'
    #[arg(last = true)]
    list: Vec<String>,
}

/// Why there is no result.
#[derive(Debug, thiserror::Error)]
enum MutantsError {
    #[error(transparent)]
    List(#[from] mutant::ListError),
    #[error(transparent)]
    Build(#[from] build::BuildError),
    #[error(transparent)]
    Trial(#[from] trial::TrialError),
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match run(&Arguments::parse()).await {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            let _ = writeln!(std::io::stderr(), "mutants: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Whether the tests notice enough.
async fn run(arguments: &Arguments) -> Result<bool, MutantsError> {
    let progress = Progress { started: Instant::now(), shown: std::io::stderr().is_terminal() };
    progress.tell("listing the mutants");
    let mutants: BTreeMap<_, _> = (1..).zip(mutant::list(&arguments.list).await?).collect();
    progress.tell(&format!("compiling {} mutants", mutants.len()));
    let directory = std::path::absolute("target/mutants").unwrap_or_else(|_| Path::new("target/mutants").to_owned());
    let built = build::build(&directory, &mutants, &arguments.packages).await?;
    let _ = setrlimit(Resource::As, Rlimit { current: Some(MEMORY), maximum: Some(MEMORY) }); // without a limit, they run all the same
    progress.tell("running each test alone");
    let tests = trial::explore(&built.programs, &arguments.skip, &directory.join("reached")).await?;
    let viable: Vec<_> =
        mutants.keys().copied().filter(|id| !built.unviable.contains(id) && !built.constant.contains(id)).collect();
    let mut fates: BTreeMap<Fate, usize> = BTreeMap::new();
    let mut done = 0;
    trial::attempt(&viable, &tests, |id, fate| {
        *fates.entry(fate).or_default() += 1;
        done += 1;
        if let (Some(mutant), Fate::Missed | Fate::Unreached) = (mutants.get(&id), fate) {
            progress.tell("");
            tell(&format!("{}{}", mutant.name, if fate == Fate::Unreached { " (not reached by any test)" } else { "" }));
        }
        progress.tell(&format!("{done} of {} mutants", viable.len()));
    })
    .await?;
    progress.tell("");

    let count = |fate| fates.get(&fate).copied().unwrap_or_default();
    let (caught, timed_out) = (count(Fate::Caught), count(Fate::TimedOut));
    tell(&format!(
        "{} mutants: {} unviable, {caught} caught, {timed_out} timed out, {} missed, {} not reached by any test, {} in constants (not tried)",
        mutants.len(),
        built.unviable.len(),
        count(Fate::Missed),
        count(Fate::Unreached),
        built.constant.len()
    ));
    Ok((caught + timed_out) * 100 >= viable.len() * arguments.least)
}

/// The line on the terminal that says how far it is.
struct Progress {
    started: Instant,
    shown: bool,
}

impl Progress {
    fn tell(&self, what: &str) {
        if self.shown && self.started.elapsed() > SILENT {
            let _ = write!(std::io::stderr(), "\r\x1b[K{what}");
        }
    }
}

fn tell(line: &str) {
    let _ = writeln!(std::io::stdout(), "{line}");
}
