//! Runs `guardian drill`, which installs a database, writes to it, causes incidents and compares its members. A test adds what the
//! drill does not do by itself in `manual` incidents.

mod steps;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};

use crate::kubectl::guardian_command;
use crate::page::read;
use crate::{Failure, Namespace, Outcome, Violation, guardian, installation};

/// The time limit of a drill in a test. Members copy all data, and come back one after the other.
const WITHIN: Duration = Duration::from_mins(13);
/// How long the database may take to recover from one incident.
const TIMEOUT: &str = "8m";

/// A drill that a test wants to run.
pub struct Drill {
    /// The StatefulSet and its Services.
    pub manifests: String,
    /// The policy's ConfigMap.
    pub policy: String,
    /// The CLI of a released version, if that is to run the drill.
    pub program: Option<PathBuf>,
    arguments: Vec<String>,
}

impl Drill {
    /// A drill of these manifests, with incidents as `--incident` takes them.
    #[must_use]
    pub fn new(manifests: String, policy: String, incidents: &str) -> Self {
        Self::with_arguments(manifests, policy, &["--incident", incidents])
    }

    /// A drill of these manifests, with any arguments of `guardian drill`.
    #[must_use]
    pub fn with_arguments(manifests: String, policy: String, arguments: &[&str]) -> Self {
        Self { manifests, policy, program: None, arguments: Vec::new() }.with(arguments)
    }

    /// A drill of an example, with the policy that `guardian new` writes for it.
    ///
    /// # Errors
    /// If there is no such example.
    pub async fn of(engine: &str, incidents: &str) -> Outcome<Self> {
        // By default, Redis acknowledges writes up to two seconds before they are in its log. The tests allow no loss at all.
        let manifests = read(&format!("examples/{engine}/statefulset.yaml"))?
            .replace("[redis-server, --appendonly,", "[redis-server, --appendfsync, always, --appendonly,");
        // No person decides in a drill, so the last member has to continue alone by itself.
        let policy = guardian(&["new", "--for", engine]).await?.ok()?.stdout.replace("    without: [rules.majority-lost]\n", "");
        Ok(Self::new(manifests, policy, incidents))
    }

    /// Adds arguments of `guardian drill`.
    #[must_use]
    pub fn with(mut self, arguments: &[&str]) -> Self {
        self.arguments.extend(arguments.iter().map(ToString::to_string));
        self
    }

    /// Runs the drill. Every incident has to be caused, and must lose no write.
    ///
    /// # Errors
    /// A [`Violation`] if a write is lost, and a timeout if the database has only not become whole.
    pub async fn passes(&self, name: &str) -> Outcome {
        self.passes_with(name, async |_, _| Ok(())).await
    }

    /// Like [`passes`](Self::passes). `manual` is called for each `manual` incident, with its number from 0 on.
    ///
    /// # Errors
    /// The errors of [`passes`](Self::passes), or that of `manual`.
    pub async fn passes_with(&self, name: &str, manual: impl AsyncFnMut(&Namespace, usize) -> Outcome) -> Outcome {
        self.run(name, manual, |report| rows(report).iter().try_for_each(has_passed)).await
    }

    /// Runs the drill, and gives its report to `judge`.
    ///
    /// # Errors
    /// If the drill cannot run, if its exit code contradicts its report, or the error of `manual` or `judge`.
    pub async fn run(
        &self,
        name: &str,
        manual: impl AsyncFnMut(&Namespace, usize) -> Outcome,
        judge: impl FnOnce(&Value) -> Outcome,
    ) -> Outcome {
        let namespace = Namespace::to_be_created(name, WITHIN).await?;
        namespace.run(async |ns| judge(&Box::pin(self.report(ns, manual)).await?)).await
    }

    #[expect(clippy::print_stdout, reason = "the progress of the drill is the output of `make engines`")]
    async fn report(&self, ns: &Namespace, mut manual: impl AsyncFnMut(&Namespace, usize) -> Outcome) -> Outcome<Value> {
        let cannot = |error| Failure::Run("guardian drill".to_owned(), error);
        let file = tempfile::NamedTempFile::new().map_err(cannot)?;
        std::fs::write(&file, format!("{}\n---\n{}", self.manifests, self.policy)).map_err(cannot)?;
        let mut command = guardian_command(self.program.clone())?;
        command.args(["drill", "--keep", "-o", "json", "--new-namespace", &ns.name, "--installation", &installation()]);
        // The test cluster enforces no NetworkPolicies. The last release only warns of that.
        command.args(self.program.is_none().then_some("--skip-isolation-test"));
        command.arg("-f").arg(file.path()).args(&self.arguments).stdin(Stdio::piped());
        if !self.arguments.iter().any(|argument| argument == "--timeout") {
            command.args(["--timeout", TIMEOUT]);
        }
        let mut child = command.spawn().map_err(cannot)?;
        let pipes = child.stdin.take().zip(child.stdout.take()).zip(child.stderr.take());
        let ((mut stdin, mut stdout), stderr) = pipes.ok_or_else(|| Failure::Unexpected("the drill has no pipes".to_owned()))?;
        let follow = async {
            let (mut lines, mut steps) = (BufReader::new(stderr).lines(), 0);
            while let Some(line) = lines.next_line().await.map_err(cannot)? {
                println!("{line}");
                if let Some(claim) = line.trim().strip_prefix("deleting the PersistentVolumeClaim ") {
                    ns.volumes_to_lose.lock().await.push(claim.to_owned());
                } else if line.contains("Press Enter") {
                    manual(ns, steps).await.map_err(|failure| failure.during(format!("in the manual incident {steps}")))?;
                    stdin.write_all(b"\n").await.map_err(cannot)?;
                    steps += 1;
                }
            }
            Ok(())
        };
        let mut output = String::new();
        tokio::try_join!(follow, async { stdout.read_to_string(&mut output).await.map_err(cannot) })?;
        let status = child.wait().await.map_err(cannot)?;
        let report: Value = serde_json::from_str(&output).unwrap_or_default();
        match (status.code(), report["failed"].as_bool(), report["incomplete"].as_bool()) {
            (Some(0), Some(false), Some(false)) | (Some(3), Some(true), _) | (Some(4), Some(false), Some(true)) => Ok(report),
            _ => Err(Failure::Unexpected(format!("the drill has ended with {status}, see its output"))),
        }
    }
}

/// The rows of a report.
#[must_use]
pub fn rows(report: &Value) -> &[Value] {
    report["incidents"].as_array().map_or(&[], Vec::as_slice)
}

/// Fails unless the incident of this row was caused, has lost no write, has raised no false alarm, and is over.
///
/// # Errors
/// A [`Violation`] if a write is lost, and a timeout if the database has only not become whole.
pub fn has_passed(row: &Value) -> Outcome {
    let (what, why) = (format!("after {}", row["incident"]), format!("{} {:#}", row["why"], row["details"]));
    let lost: BTreeMap<String, Vec<u64>> = serde_json::from_value(row["lostNumbers"].clone())?;
    match (lost.into_iter().next(), row["result"].as_str()) {
        (Some((member, lost)), _) => Err(Failure::from(Violation::LostWrite { member, lost }).during(what)),
        (None, Some("passed")) => false_alarm(row).map_or(Ok(()), |record| Err(Failure::Unexpected(format!("{what}: {record}")))),
        (None, Some("failed")) if why.contains("it has not recovered after") => {
            Err(Failure::NotInTime { what, within: WITHIN, last: why })
        }
        _ => Err(Failure::Unexpected(format!("{what}: {why}"))),
    }
}

/// The record of an alarm about the data or the database, although every write is there. A test that acts by hand or fills a disk may cause a true one.
fn false_alarm(row: &Value) -> Option<&Value> {
    let is_by_hand =
        row["incident"].as_str().is_some_and(|incident| incident.contains("manual") || incident.contains("full-disk"));
    let mut history = row["history"].as_array().filter(|_| !is_by_hand)?.iter();
    let is_alarm = |record: &Value| ["DataLost", "ProblemFound"].iter().any(|reason| record["reason"] == *reason);
    history.find(|record| is_alarm(record) && !is_about_disk(record))
}

/// The volumes of a drill are folders on the machine's disk. Other programs fill that disk, so a warning about it may be true.
fn is_about_disk(record: &Value) -> bool {
    record["hook"] == "capacity" && record["message"].as_str().is_some_and(|message| message.starts_with("The volume "))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A timeout is retried, so it must not hide a lost write.
    #[test]
    fn a_database_that_is_not_whole_is_a_timeout_only_if_it_has_lost_nothing() {
        let row = |lost: Value| json!({"result": "failed", "why": "it has not recovered after 300 s", "lostNumbers": lost});
        assert!(has_passed(&row(json!({}))).unwrap_err().is_timeout());
        assert!(has_passed(&row(json!({"db-0": [7]}))).unwrap_err().is_violation());
    }

    #[test]
    fn an_alarm_about_data_that_is_whole_fails_a_test() {
        let row = |reason| json!({"incident": "crash:0", "result": "passed", "lostNumbers": {}, "history": [{"reason": reason}]});
        assert!(has_passed(&row("Crash")).is_ok() && has_passed(&row("DataLost")).is_err());
    }

    #[test]
    fn a_warning_about_the_disk_of_the_machine_fails_no_test() {
        let record = |message| json!({"hook": "capacity", "reason": "ProblemFound", "message": message});
        let row = |message| json!({"incident": "start", "result": "passed", "lostNumbers": {}, "history": [record(message)]});
        assert!(has_passed(&row("The volume data is 85 % full.")).is_ok());
        assert!(has_passed(&row("The container uses 90 % of its memory limit.")).is_err());
    }

    #[test]
    fn a_skipped_incident_and_an_allowed_loss_fail_a_test() {
        assert!(has_passed(&json!({"result": "skipped", "lostNumbers": {}})).is_err());
        assert!(has_passed(&json!({"result": "passed", "lostNumbers": {"db-0": [7]}})).unwrap_err().is_violation());
    }
}
