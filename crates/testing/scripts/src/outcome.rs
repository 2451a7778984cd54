//! Assertions about what a script has done.

use std::collections::BTreeMap;

use crate::stage::Run;

impl Run {
    fn was_stopped(&self) -> bool {
        !self.stage.record("stopped").is_empty()
    }

    pub(crate) fn file(&self, path: &str) -> Option<String> {
        self.stage.read(&self.stage.in_pod(path))
    }

    pub(crate) fn output(&self) -> String {
        format!("{}\n{}", self.stage.record("stdout"), self.stage.record("stderr"))
    }
}

/// What a script has done. Each assertion has to hold under every shell, and a failed one shows the output and the calls.
#[must_use]
pub struct Outcome {
    runs: Vec<Run>,
    files_before: BTreeMap<String, String>,
}

impl Outcome {
    pub(crate) const fn new(runs: Vec<Run>, files_before: BTreeMap<String, String>) -> Self {
        Self { runs, files_before }
    }

    /// A script that lacks a stub or a variable fails for the wrong reason, which would let a test of "must not" pass.
    #[track_caller]
    pub(crate) fn has_found_everything(&self) {
        self.check("make only calls that the stubs expect", |run| run.stage.record("unexpected").is_empty());
        for complaint in [
            ": not found",
            "command not found",
            "parameter not set",
            "unbound variable",
            "yntax error",
            "lacks the program",
            "has failed with exit code",
        ] {
            self.check("find its programs and variables", |run| !run.stage.record("stderr").contains(complaint));
        }
    }

    #[track_caller]
    fn check(&self, expected: &str, holds: impl Fn(&Run) -> bool) -> &Self {
        for run in &self.runs {
            let end =
                if run.was_stopped() { "was stopped while it waited".to_owned() } else { format!("ended with {}", run.status) };
            let (shell, calls) = (run.shell, run.stage.record("calls"));
            assert!(
                holds(run),
                "under {shell:?}, the script should {expected}. It {end}.\nOutput:\n{}\nCalls:\n{calls}",
                run.output()
            );
        }
        self
    }

    /// Asserts that the script has ended with 0.
    #[track_caller]
    pub fn succeeds(&self) -> &Self {
        self.check("succeed", |run| run.status.success())
    }

    /// Asserts that the script has ended by itself, with an error.
    #[track_caller]
    pub fn fails(&self) -> &Self {
        self.check("fail", |run| !run.status.success() && !run.was_stopped())
    }

    /// Asserts that the script was still in a loop when the harness stopped it.
    #[track_caller]
    pub fn keeps_waiting(&self) -> &Self {
        self.check("keep waiting", Run::was_stopped)
    }

    /// Asserts that the script has succeeded, and that this is its whole standard output.
    #[track_caller]
    pub fn prints(&self, text: &str) -> &Self {
        self.succeeds().check(&format!("print {text:?}"), |run| run.stage.record("stdout") == text)
    }

    /// Asserts that the standard output or the standard error contains this text.
    #[track_caller]
    pub fn says(&self, text: &str) -> &Self {
        self.check(&format!("say {text:?}"), |run| run.output().contains(text))
    }

    /// Asserts that neither the standard output nor the standard error contains this text.
    #[track_caller]
    pub fn never_says(&self, text: &str) -> &Self {
        self.check(&format!("not say {text:?}"), |run| !run.output().contains(text))
    }

    /// Asserts that a file has exactly this text.
    #[track_caller]
    pub fn has(&self, path: &str, text: &str) -> &Self {
        for run in &self.runs {
            let found = run.file(path);
            self.check(&format!("leave {text:?} in {path}, not {found:?}"), |other| {
                other.shell != run.shell || found.as_deref() == Some(text)
            });
        }
        self
    }

    /// Asserts that a file or folder exists.
    #[track_caller]
    pub fn creates(&self, path: &str) -> &Self {
        self.check(&format!("create {path}"), |run| run.stage.in_pod(path).exists())
    }

    /// Asserts that a file or folder does not exist.
    #[track_caller]
    pub fn lacks(&self, path: &str) -> &Self {
        self.check(&format!("leave no {path}"), |run| !run.stage.in_pod(path).exists())
    }

    /// Asserts that the files which the test has put at or below this path are unchanged.
    #[track_caller]
    pub fn keeps(&self, path: &str) -> &Self {
        for (file, text) in self.files_below(path) {
            self.has(file, text);
        }
        self
    }

    /// Asserts that the files which the test has put at or below this path are gone.
    #[track_caller]
    pub fn deletes(&self, path: &str) -> &Self {
        for (file, _) in self.files_below(path) {
            self.lacks(file);
        }
        self
    }

    #[track_caller]
    fn files_below(&self, path: &str) -> Vec<(&String, &String)> {
        let is_below = |file: &str| file.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
        let files: Vec<_> = self.files_before.iter().filter(|(file, _)| is_below(file)).collect();
        assert!(!files.is_empty(), "the test has put no file at {path}");
        files
    }

    /// Asserts that a recorded call contains this text.
    #[track_caller]
    pub fn calls(&self, text: &str) -> &Self {
        self.calls_in_order(&[text])
    }

    /// Asserts that the recorded calls contain these texts, one after the other.
    #[track_caller]
    pub fn calls_in_order(&self, texts: &[&str]) -> &Self {
        self.check(&format!("call {texts:?}"), |run| {
            let calls = run.stage.record("calls");
            texts.iter().try_fold(calls.as_str(), |rest, text| Some(rest.split_once(text)?.1)).is_some()
        })
    }

    /// Asserts that no recorded call contains this text.
    #[track_caller]
    pub fn never_calls(&self, text: &str) -> &Self {
        self.check(&format!("not call {text:?}"), |run| !run.stage.record("calls").contains(text))
    }

    /// Asserts that a server has received exactly these bytes in one connection.
    #[track_caller]
    pub fn sends(&self, request: &[u8]) -> &Self {
        self.check(&format!("send {request:?}"), |run| run.requests.iter().any(|sent| sent == request))
    }
}
