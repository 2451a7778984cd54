//! Runs a script under each shell.

use crate::faults;
use crate::outcome::Outcome;
use crate::script::Script;
use crate::shell::Shell;
use crate::stage::{Programs, Stage};

impl Script {
    /// Runs the script once under each of its shells.
    pub fn run(&self) -> Outcome {
        let outcome = self.run_with_faulty_program();
        outcome.has_found_everything();
        faults::repeat_with_each_fault(self);
        outcome
    }

    /// Like [`run`](Self::run), for a test in which a program is meant to be missing or to fail.
    pub fn run_with_faulty_program(&self) -> Outcome {
        let runs = Shell::all_for(&self.text).iter().map(|shell| Stage::new().run(self, *shell, Programs::Whole)).collect();
        Outcome::new(runs, self.files.clone())
    }
}
