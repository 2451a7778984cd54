//! The transport that runs a command without the runner, with the caller's permissions. [`script`](super::script) builds its commands.
//! A result counts only with the command's [end mark](guardian_cluster::exec::marked).

mod result;
mod shell;
mod without_shell;

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_admission::in_place;
use guardian_advice::authoring::Source;
use guardian_cluster::exec::Usage;
use guardian_cluster::exec::mark::Stdin;
use guardian_cluster::exec::marked::{Command, End, Marked};
use guardian_objects::{Pod, names};
use guardian_policy::Program;
pub(crate) use result::{Captured, ExecError, Obstacle, WARNING, has_unknown_outcome};
use result::{NOT_FOUND, captured, cut_off, failed, hindered, not_started, warnings_or_error};
pub(crate) use shell::named_shell;
use shell::{Input, pipe};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::timeout;

use super::set::Set;

/// The most bytes that a command may print. The numbers of a drill of 24 hours take less than a tenth of that.
const MOST_OUTPUT: u64 = 256 << 20;

/// How long a test of the syntax may take.
const SYNTAX_TIMEOUT: Duration = Duration::from_secs(30);

/// A command with everything that it needs in one pod.
pub(super) struct Direct<'a> {
    /// Its name in the policy, such as `role`.
    pub(super) name: &'a str,
    pub(super) program: &'a Program,
    pub(super) container: &'a str,
    /// All its variables.
    pub(super) env: BTreeMap<String, String>,
    /// Whether it has variables besides those of the guardian.
    pub(super) has_own_env: bool,
    /// The directory of a shell that was copied into the pod.
    pub(super) tools: Option<&'a str>,
    pub(super) timeout: Duration,
}

/// Tests whether a container has the interpreter of a script, and whether a shell can parse it. Returns the shell's complaint.
pub(crate) async fn test_syntax(set: &Set, pod: &str, container: &str, source: Source<'_>) -> Result<Option<String>, ExecError> {
    let parse =
        format!(r#"PATH=$PATH:{}; head -c 0 < /dev/null && head -c {} | "$0" "$@""#, names::SHELL_PATH, source.text.len());
    let test = async {
        if source.shell().is_none() {
            // Only the runtime's complaint about a missing interpreter matters here.
            return without_shell::unconfirmed(set, pod, container, &[source.interpreter, "--version"].map(str::to_owned)).await;
        }
        let words = [&[source.interpreter, "-c", &parse, source.interpreter], source.syntax_options()].concat();
        let words: Vec<String> = words.into_iter().map(str::to_owned).collect();
        let command = Command { launcher: &[], shell: source.interpreter, words: &words, stdin: Stdin::KeptOpen };
        exec(set, pod, container, &command, source.text).await
    };
    let ended = timeout(SYNTAX_TIMEOUT, Box::pin(test)).await.map_err(|_| cut_off())??;
    if ended.code == NOT_FOUND {
        return Err(hindered(Obstacle::NotAShellScript, "the test needs `head` in the image"));
    }
    Ok(ended.stderr.lines().next().filter(|_| ended.code != 0 && source.shell().is_some()).map(str::to_owned))
}

/// The directory of the shell that the guardian has copied into a pod.
pub(crate) fn tools(pod: &Pod) -> Option<&'static str> {
    let has_shell = pod.spec().init_containers().iter().any(|init| init.name() == names::INIT_SHELL);
    has_shell.then_some(names::SHELL_PATH)
}

impl Direct<'_> {
    /// Runs the command. An exit code other than 0 is no error.
    pub(super) async fn capture(&self, set: &Set, pod: &str) -> Result<Captured, ExecError> {
        let (words, script) = self.words(Input::None)?;
        let launcher = &self.launcher();
        let stdin = if script.is_empty() { Stdin::Empty } else { Stdin::KeptOpen };
        self.in_time(async {
            match named_shell(&words) {
                Some(shell) => exec(set, pod, self.container, &Command { launcher, shell, words: &words, stdin }, &script).await,
                None => self.capture_plain(set, pod, launcher, &words).await,
            }
        })
        .await
    }

    /// Runs a command that needs no shell, in the best way that the image allows. The next way is tried only if nothing has started.
    async fn capture_plain(&self, set: &Set, pod: &str, launcher: &[String], words: &[String]) -> Result<Captured, ExecError> {
        let lacks_program =
            |ended: &Result<Captured, ExecError>| ended.as_ref().is_err_and(|error| error.obstacle == Some(Obstacle::NoShell));
        // A command without variables of its own also runs without `env`.
        let can_omit_env = !self.has_own_env;
        let launchers = if can_omit_env { vec![launcher, &[]] } else { vec![launcher] };
        for launcher in &launchers {
            for shell in self.shells(set) {
                let ended = exec(set, pod, self.container, &Command { launcher, shell, words, stdin: Stdin::Empty }, "").await;
                if !lacks_program(&ended) {
                    return ended;
                }
            }
        }
        if let Some(ended) = without_shell::through_runner(self, set, pod).await {
            return ended;
        }
        for launcher in launchers {
            let ended = without_shell::unconfirmed(set, pod, self.container, &[launcher, words].concat()).await;
            if ended.as_ref().is_ok_and(|ended| ended.code == 0) {
                say!(
                    "Warning: the result of {} in {pod} is unconfirmed. The pod has neither a shell nor the guardian's runner, so a cut \
                     connection would look like a success.",
                    self.name
                );
            }
            if !lacks_program(&ended) {
                return ended;
            }
        }
        Err(match words.first().filter(|_| can_omit_env) {
            Some(program) => hindered(Obstacle::NoProgram, &format!("the image has no {program}")),
            None => hindered(Obstacle::NoShell, "the image has no env"),
        })
    }

    /// The shells that can run a plain command. dash drops variables such as `node.name`, and bash passes them on.
    fn shells(&self, set: &Set) -> &'static [&'static str] {
        let container = set.object.pod_spec().container(self.container);
        if in_place::shell_for(container) == "bash" { &["bash", "sh"] } else { &["sh"] }
    }

    /// Runs the command with an input and an output of any size, and returns its warnings. Dropping the future ends the command
    /// when it next reads or writes.
    pub(super) async fn stream(
        &self,
        set: &Set,
        pod: &str,
        input: Option<&mut (dyn AsyncRead + Unpin)>,
        output: &mut (impl AsyncWrite + Unpin),
    ) -> Result<Vec<String>, ExecError> {
        let (kind, stdin) =
            if input.is_some() { (Input::Data, Stdin::ClosedByCaller) } else { (Input::Watched, Stdin::KeptOpen) };
        let (words, script) = self.words(kind)?;
        let launcher = &self.launcher();
        let command = Command { launcher, shell: named_shell(&words).unwrap_or("sh"), words: &words, stdin };
        self.in_time(async {
            let started = Marked::start(&set.cluster.client, (&set.namespace, pod, self.container), &command, Usage::BACKUP);
            let Marked { stdin, stdout, stderr, end } = started.await.map_err(|error| not_started(&error))?;
            let (piped, stderr, end) = tokio::join!(pipe(stdin, stdout, &script, input, output), read_text(stderr), end);
            piped.map_err(|error| failed(format!("its output cannot be passed on: {error}"), true))?;
            warnings_or_error(end, &stderr)
        })
        .await
    }

    async fn in_time<T>(&self, run: impl Future<Output = Result<T, ExecError>>) -> Result<T, ExecError> {
        let ended = timeout(self.timeout, Box::pin(run)).await;
        ended.unwrap_or_else(|_| Err(failed(format!("no result within {} s", self.timeout.as_secs()), false)))
    }

    /// The words of the command, and the script that it reads from standard input, if it is one.
    fn words(&self, input: Input) -> Result<(Vec<String>, String), ExecError> {
        let tools = &self.tools_prefix();
        match self.program {
            Program::Command(words) => Ok((shell::of_command(&shell::with_tools(words, tools), input), String::new())),
            Program::Script { text, .. } => shell::of_script(text, tools, input)
                .ok_or_else(|| hindered(Obstacle::NotAShellScript, "its script is not a shell script")),
        }
    }

    /// `env` with the variables of the command.
    fn launcher(&self) -> Vec<String> {
        let assignments = self.env.iter().map(|(name, value)| format!("{name}={value}"));
        [format!("{}env", self.tools_prefix())].into_iter().chain(assignments).collect()
    }

    fn tools_prefix(&self) -> String {
        self.tools.map(|directory| format!("{directory}/")).unwrap_or_default()
    }
}

async fn exec(set: &Set, pod: &str, container: &str, command: &Command<'_>, input: &str) -> Result<Captured, ExecError> {
    let started = Marked::start(&set.cluster.client, (&set.namespace, pod, container), command, Usage::COMMAND);
    let mut process = started.await.map_err(|error| not_started(&error))?;
    // If the command ends before it has read its input, its result says why.
    let send = process.stdin.write_all(input.as_bytes());
    let (_, stdout, stderr) = tokio::join!(send, read_bytes(&mut process.stdout), read_text(&mut process.stderr));
    if stdout.len() as u64 >= MOST_OUTPUT {
        return Err(failed(format!("it has printed more than {} MiB", MOST_OUTPUT >> 20), false));
    }
    match process.end.await {
        // Only `env` ends like this without a mark. `inject.shell` brings no other shell than `sh`.
        End::Failed { code: Some(NOT_FOUND), .. } if command.shell == "sh" || named_shell(command.words).is_none() => {
            Err(hindered(Obstacle::NoShell, &format!("the image has no {}", command.shell)))
        }
        end => captured(command.launcher.first().map_or(command.shell, String::as_str), end, stdout, stderr),
    }
}

/// A command that prints more than [`MOST_OUTPUT`] is not read any further, so it reaches its timeout.
async fn read_bytes(stream: impl AsyncRead + Unpin) -> Vec<u8> {
    let mut bytes = Vec::new();
    // After an error, the missing mark tells that the output is incomplete.
    drop(stream.take(MOST_OUTPUT).read_to_end(&mut bytes).await);
    bytes
}

async fn read_text(stream: impl AsyncRead + Unpin) -> String {
    String::from_utf8_lossy(&read_bytes(stream).await).into_owned()
}
