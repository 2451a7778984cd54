//! Gives a run its standard input.
//!
//! The runner gives its commands none, and pods keep their runner for months. So the command reads a named pipe, which a second exec
//! fills. If this process is killed, the pipe ends, and the command sees truncated input.

use std::time::Duration;

use futures::future::BoxFuture;
use guardian_cluster::runner::Order;
use guardian_hook::protocol::Program;
use guardian_objects::names;
use guardian_policy::Policy;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};
use tokio::time::timeout;

use super::direct::Peer;
use super::restic::Download;
use super::upload::Upload;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::Progress;
use crate::plumbing::runner::Runner;

/// Creates the pipe `$0`, says so, and fills it. What the command leaves unread is read too, so that restic checks the whole backup.
const WRITER: &str = r#"PATH=$PATH${1:+:$1}; mkfifo -m 600 "$0" && echo && { cat > "$0" 2> /dev/null; cat > /dev/null; }"#;
/// Runs `$@` with the pipe `$0` as its standard input.
const READER: &str = r#"exec < "$0" && rm "$0" && exec "$@""#;
/// The controller gives up a run that has not started 30 s after its claim. These two have to fit into that time.
const CONNECT_WITHIN: Duration = Duration::from_secs(15);
const OPEN_WITHIN: Duration = Duration::from_secs(10);
/// Linux refuses to start a program with a longer argument.
const LONGEST_ARGUMENT: usize = 128 << 10;

/// The exec that fills the pipe. Dropping it ends the input.
pub(super) struct Pipe {
    stdin: DuplexStream,
    has_succeeded: BoxFuture<'static, Option<bool>>,
    pod: String,
}

/// The path of a standard program, which the guardian has copied into the pod if the image has no shell.
pub(super) fn tool(policy: &Policy, name: &str) -> String {
    if policy.inject.shell.is_some() { format!("{}/{name}", names::SHELL_PATH) } else { name.to_owned() }
}

/// The container of an order. `tools` is what [`tool`] gives for an empty name.
pub(super) fn peer<'a>(runner: &'a Runner, order: &'a Order, tools: &'a str) -> Peer<'a> {
    let folder = order.runner.as_ref().map_or(names::MOUNT_PATH, |place| &place.folder);
    Peer {
        cluster: &runner.set.cluster,
        namespace: &order.namespace,
        pod: &order.pod,
        container: &order.container,
        folder,
        tools,
    }
}

/// Creates the pipe for so many bytes in the order's container, and changes the order so that its program reads it.
pub(super) async fn open(runner: &Runner, order: &mut Order, bytes: u64) -> Result<Pipe, Failure> {
    let shell = tool(&runner.policy, "sh");
    let tools = tool(&runner.policy, "");
    let peer = peer(runner, order, &tools);
    let path = format!("{}/input-{}", peer.folder, order.request.run_id);
    let pod = order.pod.clone();
    let command = [shell.as_str(), "-c", WRITER, &path, &tools].map(str::to_owned).to_vec();
    let direct = peer.start_directly(&command, bytes, CONNECT_WITHIN).await;
    let start = async {
        let Upload { stdin, mut stdout, has_succeeded, .. } = match direct {
            Some(upload) => upload,
            None => peer.exec(command, true).await?,
        };
        Ok::<_, Failure>(stdout.read_u8().await.ok().map(|_| Pipe { stdin, has_succeeded, pod: pod.clone() }))
    };
    let pipe = timeout(OPEN_WITHIN, start).await.map_err(|_| format!("{pod} has not answered within 10 s"))??;
    order.request.program = wrapped(&order.request.program, &shell, READER, &path);
    Ok(pipe.ok_or_else(|| format!("cannot create a pipe in {pod}: its image needs sh, mkfifo, cat and rm"))?)
}

/// Has a wrapper run a program with the pipe at `path`. A script becomes the argument of its interpreter's `-c`.
pub(super) fn wrapped(program: &Program, shell: &str, wrapper: &str, path: &str) -> Program {
    let words: Vec<&str> = match program {
        Program::Command(words) => words.iter().map(String::as_str).collect(),
        Program::Script { text, .. } => {
            interpreter(text).map(|word| if word == "/bin/sh" { shell } else { word }).chain(["-c", text]).collect()
        }
    };
    Program::Command([shell, "-c", wrapper, path].into_iter().chain(words).map(str::to_owned).collect())
}

/// Whether [`wrapped`] is known to keep the meaning of a program. Other interpreters than shells give `-c` another one.
pub(super) fn can_be_wrapped(program: &Program) -> bool {
    match program {
        Program::Command(_) => true,
        Program::Script { text, .. } => text.len() < LONGEST_ARGUMENT && interpreter(text).any(|word| word.ends_with("sh")),
    }
}

fn interpreter(script: &str) -> impl Iterator<Item = &str> {
    script.lines().next().unwrap_or_default().trim_start_matches("#!").split_whitespace()
}

impl Pipe {
    /// Sends a backup, and waits until the pod has all of it. `progress` words the number of bytes so far.
    pub(super) async fn send(self, mut download: Download<'_>, progress: impl Fn(u64) -> String) -> Result<(), Failure> {
        let Self { mut stdin, has_succeeded, pod } = self;
        let lost = |why: &dyn std::fmt::Display| Failure::from(format!("cannot send the backup to {pod}: {why}"));
        let write = async {
            let mut shown = Progress::start();
            let mut sent = 0;
            while let piece @ [_, ..] = download.data.fill_buf().await? {
                let length = piece.len();
                stdin.write_all(piece).await.map_err(|error| lost(&error))?;
                download.data.consume(length);
                sent += length as u64;
                shown.report(|| progress(sent));
            }
            if !download.is_complete.get() {
                return Err(lost(&"restic has not read all of it"));
            }
            stdin.shutdown().await.map_err(|error| lost(&error))
        };
        // A direct connection carries the data only while its end is awaited.
        let arrive =
            async { has_succeeded.await.filter(|is_whole| *is_whole).ok_or_else(|| lost(&"the connection has ended too early")) };
        tokio::try_join!(biased; write, arrive).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use std::process::Stdio;

    use tokio::process::Command;

    use super::*;

    /// Runs both halves with a megabyte of input. Returns the program's output.
    async fn ran(program: &Program) -> String {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("pipe").display().to_string();
        let mut writer =
            Command::new("sh").args(["-c", WRITER, &path]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        writer.stdout.as_mut().unwrap().read_u8().await.unwrap();
        let Program::Command(words) = wrapped(program, "sh", READER, &path) else { unreachable!() };
        let mut stdin = writer.stdin.take().unwrap();
        let send = async move { stdin.write_all(&vec![0; 1_000_000]).await.unwrap() };
        let (output, ()) = tokio::join!(Command::new(&words[0]).args(&words[1..]).output(), send);
        assert!(writer.wait().await.unwrap().success() && !std::path::Path::new(&path).exists());
        String::from_utf8(output.unwrap().stdout).unwrap()
    }

    fn script(text: &str) -> Program {
        Program::Script { name: "load.sh".to_owned(), text: format!("#!/bin/sh\n{text}\n").into() }
    }

    #[tokio::test]
    async fn a_script_and_a_command_get_exactly_the_input() {
        assert_eq!(ran(&script("echo \"it's größer\"; wc -c")).await, "it's größer\n1000000\n");
        assert_eq!(ran(&Program::Command(vec!["wc".into(), "-c".into()])).await, "1000000\n");
    }

    #[tokio::test]
    async fn input_that_the_program_leaves_unread_is_still_taken() {
        assert_eq!(ran(&script("head -c 3 | wc -c")).await, "3\n");
    }
}
