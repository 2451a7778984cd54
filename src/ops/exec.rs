//! Runs a command of the policy without the runner, with the caller's permissions. `check`, `drill` and `migrate` do that, because
//! their pods need not be guarded. Nothing is recorded, and nothing is written into the pod.

mod shell;

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_core::authoring::Source;
use guardian_core::backup::loading::BEGUN;
use guardian_core::kubernetes::text;
use guardian_core::names;
use guardian_core::policy::Program;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Status;
use kube::client::UpgradeConnectionError;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::timeout;

use super::messages::{Excerpt, printable};
use super::set::Set;
use crate::cluster::exec::{Process, Usage};
use crate::errors;
use shell::{EndMark, Input, pipe};

/// The most bytes that a command may print. The numbers of a drill of 24 hours take less than a tenth of that.
const MOST_OUTPUT: u64 = 256 << 20;

/// What begins a line of standard error that is no error.
pub(crate) const WARNING: &str = "Warning: ";

/// How long a test of the syntax may take.
const SYNTAX_TIMEOUT: Duration = Duration::from_secs(30);

/// A command for the pods of a StatefulSet.
pub(crate) struct Direct<'a> {
    /// Its name in the policy, such as `role`.
    pub(crate) name: &'a str,
    pub(crate) program: &'a Program,
    pub(crate) container: &'a str,
    /// Its own variables.
    pub(crate) env: &'a BTreeMap<String, String>,
    pub(crate) timeout: Duration,
}

/// Why a command in a pod has not succeeded.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct ExecError {
    message: String,
    /// Whether it was killed, or its connection ended without a result.
    pub(crate) was_cut_off: bool,
    /// Whether the command has run, and has ended with an exit code other than 0.
    pub(crate) has_exited: bool,
    /// Why it could not even start, if that is known.
    pub(crate) obstacle: Option<Obstacle>,
}

/// What keeps a command from starting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    /// Its script needs another interpreter.
    NotAShellScript,
    /// The caller may not run commands in the pod.
    Forbidden,
    /// The image has no shell.
    NoShell,
    /// The image has no shell, and not the program of the command either.
    NoProgram,
}

/// A command that has run.
pub(crate) struct Captured {
    pub(crate) stdout: Vec<u8>,
    pub(crate) stderr: String,
    pub(crate) code: u8,
}

impl Captured {
    /// Its standard output, or its last line as an error.
    fn success(self) -> Result<String, ExecError> {
        let stdout = String::from_utf8_lossy(&self.stdout).into_owned();
        if self.code == 0 {
            return Ok(stdout);
        }
        let last_line =
            [&self.stderr, &stdout].into_iter().find_map(|output| output.lines().rfind(|line| !line.trim().is_empty()));
        let message =
            last_line.map_or_else(|| format!("it ended with exit code {}", self.code), |line| line.chars().take(500).collect());
        Err(failed(message, self.code == 137))
    }
}

/// Tests whether a container has the interpreter of a script, and whether a shell can parse it. Returns the shell's complaint.
pub(crate) async fn test_syntax(set: &Set, pod: &str, container: &str, source: Source<'_>) -> Result<Option<String>, ExecError> {
    let parse =
        format!(r#"PATH=$PATH:{}; head -c 0 < /dev/null && head -c {} | "$0" "$@""#, names::SHELL_PATH, source.text.len());
    let (words, input) = match source.shell() {
        Some(_) => ([&[source.interpreter, "-c", &parse, source.interpreter], source.syntax_options()].concat(), source.text),
        None => (vec![source.interpreter, "--version"], ""),
    };
    let test = exec(set, pod, container, words.into_iter().map(str::to_owned).collect(), input);
    let ended = timeout(SYNTAX_TIMEOUT, test).await.map_err(|_| cut_off())??;
    if ended.code == 127 {
        return Err(ExecError {
            obstacle: Some(Obstacle::NotAShellScript),
            ..failed("the test needs `head` in the image".to_owned(), false)
        });
    }
    Ok(ended.stderr.lines().next().filter(|_| ended.code != 0 && source.shell().is_some()).map(str::to_owned))
}

/// The directory of the shell that the guardian has copied into a pod.
pub(crate) fn tools(pod: &Pod) -> Option<&'static str> {
    let mut inits = pod.spec.iter().flat_map(|spec| spec.init_containers.iter().flatten());
    inits.any(|init| init.name == names::INIT_SHELL).then_some(names::SHELL_PATH)
}

impl Direct<'_> {
    /// Runs the command in a pod, and returns its standard output. `tools` is the directory of a shell that was copied into the pod.
    pub(crate) async fn run(&self, set: &Set, pod: &str, tools: Option<&str>) -> Result<String, ExecError> {
        self.capture(set, pod, tools).await?.success()
    }

    /// Like [`run`](Self::run), but an exit code other than 0 is no error.
    pub(crate) async fn capture(&self, set: &Set, pod: &str, tools: Option<&str>) -> Result<Captured, ExecError> {
        let (command, script) = self.command(set, pod, tools, Input::None)?;
        let ended = self.in_time(exec(set, pod, self.container, command, script)).await;
        let lacks_env = ended.as_ref().is_err_and(|error| error.obstacle == Some(Obstacle::NoShell));
        match self.program {
            // A plain command needs no shell, but it cannot get variables without `env`.
            Program::Command(words) if lacks_env && self.env.is_empty() && Source::of(self.program).is_none() => {
                let ended = self.in_time(exec(set, pod, self.container, words.clone(), "")).await;
                ended.map_err(|error| ExecError { obstacle: error.obstacle.map(|_| Obstacle::NoProgram), ..error })
            }
            _ => ended,
        }
    }

    /// Runs the command with an input and an output of any size, and returns its warnings. Dropping the future ends the command
    /// when it next reads or writes.
    pub(crate) async fn stream(
        &self,
        set: &Set,
        pod: &str,
        input: Option<&mut (dyn AsyncRead + Unpin)>,
        output: &mut (impl AsyncWrite + Unpin),
    ) -> Result<Vec<String>, ExecError> {
        let kind = if input.is_some() { Input::Data } else { Input::Watched(EndMark::new()) };
        let (command, script) = self.command(set, pod, None, kind)?;
        self.in_time(async {
            let started =
                Process::start(&set.cluster.client, (&set.namespace, pod, self.container), command, true, Usage::BACKUP);
            let mut process = started.await.map_err(|error| not_started(&error))?;
            let pipes = pipe(&mut process.stdin, &mut process.stdout, (script, kind), input, output);
            let (piped, stderr) = tokio::join!(pipes, read_text(&mut process.stderr));
            let status = process.status.await.map_err(|_| cut_off())?;
            let warnings = warnings_or_error(&status, &stderr)?;
            piped.map(|()| warnings).map_err(|error| failed(format!("its output cannot be passed on: {error}"), true))
        })
        .await
    }

    async fn in_time<T>(&self, run: impl Future<Output = Result<T, ExecError>>) -> Result<T, ExecError> {
        let ended = timeout(self.timeout, run).await;
        ended.unwrap_or_else(|_| Err(failed(format!("no result within {} s", self.timeout.as_secs()), false)))
    }

    /// The words of the command, and the script that it reads from standard input, if it is one.
    fn command(&self, set: &Set, pod: &str, tools: Option<&str>, input: Input) -> Result<(Vec<String>, &str), ExecError> {
        let tools = tools.map(|directory| format!("{directory}/")).unwrap_or_default();
        let (program, script) = match self.program {
            Program::Command(words) => (shell::of_command(&shell::with_tools(words, &tools), input), ""),
            Program::Script { text, .. } => {
                let words = shell::of_script(text, &tools, input).ok_or_else(|| ExecError {
                    obstacle: Some(Obstacle::NotAShellScript),
                    ..failed("its script is not a shell script".to_owned(), false)
                })?;
                (words, text.as_str())
            }
        };
        Ok(([format!("{tools}env")].into_iter().chain(self.variables(set, pod)).chain(program).collect(), script))
    }

    /// The environment of a command, as arguments of `env`.
    fn variables(&self, set: &Set, pod: &str) -> Vec<String> {
        let (namespace, service, facts) = (set.namespace.as_str(), text(&set.object, "/spec/serviceName"), set.facts());
        let peers = set.pod_names().filter(|peer| peer != pod).map(|peer| format!("{peer}.{service}.{namespace}.svc"));
        let facts_of_pod = [
            ("GUARDIAN_HOOK", self.name.to_owned()),
            ("GUARDIAN_NAMESPACE", namespace.to_owned()),
            ("GUARDIAN_SET", facts.name.clone()),
            ("GUARDIAN_POD", pod.to_owned()),
            ("GUARDIAN_ORDINAL", pod.rsplit('-').next().unwrap_or_default().to_owned()),
            ("GUARDIAN_SERVICE", service.to_owned()),
            ("GUARDIAN_REPLICAS", facts.replicas().to_string()),
            ("GUARDIAN_FIRST_ORDINAL", facts.ordinals.start.to_string()),
            ("GUARDIAN_PEERS", peers.collect::<Vec<_>>().join(" ")),
        ];
        let own = self.env.iter().map(|(name, value)| format!("{name}={value}"));
        own.chain(facts_of_pod.map(|(name, value)| format!("{name}={value}"))).collect()
    }
}

fn failed(message: String, was_cut_off: bool) -> ExecError {
    ExecError { obstacle: None, message, was_cut_off, has_exited: false }
}

fn cut_off() -> ExecError {
    failed("the connection has ended without a result".to_owned(), true)
}

fn not_started(error: &kube::Error) -> ExecError {
    let code = match error {
        kube::Error::UpgradeConnection(UpgradeConnectionError::ProtocolSwitch(code)) => Some(code.as_u16()),
        kube::Error::Api(status) => Some(status.code),
        _ => None,
    };
    ExecError { obstacle: (code == Some(403)).then_some(Obstacle::Forbidden), ..failed(errors::chain(error), false) }
}

/// Splits standard error into the warnings of a task and the reason for its failure.
fn warnings_or_error(status: &Status, stderr: &str) -> Result<Vec<String>, ExecError> {
    let (mut warnings, mut errors) = (Vec::new(), Excerpt::default());
    for line in stderr.lines().map(|line| printable(line.trim())).filter(|line| line != BEGUN) {
        match line.strip_prefix(WARNING) {
            Some(warning) => warnings.push(warning.to_owned()),
            None => errors.push(&line),
        }
    }
    if status.status.as_deref() == Some("Success") {
        return Ok(warnings);
    }
    let result = status.message.clone().unwrap_or_default();
    let (was_killed, has_code) = (result.ends_with("137"), status.reason.as_deref() == Some("NonZeroExitCode"));
    let message = match errors.lines() {
        _ if was_killed => "it was killed, for example because its container has run out of memory".to_owned(),
        [] => result,
        _ => errors.to_string(),
    };
    Err(ExecError { has_exited: has_code && !was_killed, ..failed(message, was_killed) })
}

/// Standard input is not closed, because older API servers would end the command then.
async fn exec(set: &Set, pod: &str, container: &str, command: Vec<String>, input: &str) -> Result<Captured, ExecError> {
    let program = command.first().cloned().unwrap_or_default();
    let started =
        Process::start(&set.cluster.client, (&set.namespace, pod, container), command, !input.is_empty(), Usage::COMMAND);
    let mut process = started.await.map_err(|error| not_started(&error))?;
    // If the command ends before it has read its input, its status says why.
    let send = process.stdin.write_all(input.as_bytes());
    let (_, stdout, stderr) = tokio::join!(send, read_bytes(&mut process.stdout), read_text(&mut process.stderr));
    let status = process.status.await.map_err(|_| cut_off())?;
    if status.status.as_deref() == Some("Success") {
        return Ok(Captured { stdout, stderr, code: 0 });
    }
    let result = status.message.unwrap_or_default();
    if [&result, &stderr, &*String::from_utf8_lossy(&stdout)].into_iter().any(|said| is_missing(&program, said)) {
        return Err(ExecError { obstacle: Some(Obstacle::NoShell), ..failed(format!("the image has no {program}"), false) });
    }
    let mut causes = status.details.into_iter().flat_map(|details| details.causes);
    let code = causes.find_map(|causes| causes.into_iter().find_map(|cause| cause.message?.parse().ok()));
    code.map(|code| Captured { stdout, stderr, code }).ok_or_else(|| failed(result.chars().take(500).collect(), false))
}

/// Whether runc or crun says that the image lacks this program.
fn is_missing(program: &str, said: &str) -> bool {
    let wordings = [
        format!("\"{program}\": executable file not found"),
        format!("stat {program}: no such file"),
        format!("executable file `{program}` not found"),
    ];
    wordings.iter().any(|wording| said.contains(wording))
}

/// A command that prints more than [`MOST_OUTPUT`] is not read any further, so it reaches its timeout.
async fn read_bytes(stream: impl AsyncRead + Unpin) -> Vec<u8> {
    let mut bytes = Vec::new();
    // After an error, the missing status tells that the output is incomplete.
    drop(stream.take(MOST_OUTPUT).read_to_end(&mut bytes).await);
    bytes
}

async fn read_text(stream: impl AsyncRead + Unpin) -> String {
    String::from_utf8_lossy(&read_bytes(stream).await).into_owned()
}
