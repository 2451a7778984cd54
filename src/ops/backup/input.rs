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

use super::restic::Download;
use super::upload::Upload;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::Progress;
use crate::plumbing::runner::Runner;

/// Creates the pipe `$0`, says so, and fills it. What the command leaves unread is read too, so that restic checks the whole backup.
const WRITER: &str = r#"PATH=$PATH${1:+:$1}; mkfifo -m 600 "$0" && echo && { cat > "$0" 2> /dev/null; cat > /dev/null; }"#;
/// Runs `$@` with the pipe `$0` as its standard input.
const READER: &str = r#"exec < "$0" && rm "$0" && exec "$@""#;
/// The controller gives up a run that has not started 30 s after its claim.
const OPEN_WITHIN: Duration = Duration::from_secs(10);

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

/// Creates the pipe in the order's container, and changes the order so that its program reads it.
pub(super) async fn open(Runner { set, policy, .. }: &Runner, order: &mut Order) -> Result<Pipe, Failure> {
    let folder = order.runner.as_ref().map_or(names::MOUNT_PATH, |place| &place.folder);
    let path = format!("{folder}/input-{}", order.request.run_id);
    let shell = tool(policy, "sh");
    let pod = order.pod.clone();
    order.request.program = reading(&order.request.program, &shell, &path);
    let command = [shell.as_str(), "-c", WRITER, &path, &tool(policy, "")].map(str::to_owned).to_vec();
    let start = async {
        let started = Upload::start(&set.cluster, (&set.namespace, &pod, &order.container), command, true);
        let Upload { stdin, mut stdout, has_succeeded, .. } = started.await?;
        Ok::<_, Failure>(stdout.read_u8().await.ok().map(|_| Pipe { stdin, has_succeeded, pod: pod.clone() }))
    };
    let pipe = timeout(OPEN_WITHIN, start).await.map_err(|_| format!("{pod} has not answered within 10 s"))??;
    Ok(pipe.ok_or_else(|| format!("cannot create a pipe in {pod}: its image needs sh, mkfifo, cat and rm"))?)
}

/// Wraps a program, so that it reads the pipe at `path` as its standard input. A script becomes the argument of its interpreter's `-c`.
fn reading(program: &Program, shell: &str, path: &str) -> Program {
    let words: Vec<&str> = match program {
        Program::Command(words) => words.iter().map(String::as_str).collect(),
        Program::Script { text, .. } => {
            let interpreter = text.lines().next().unwrap_or_default().trim_start_matches("#!").split_whitespace();
            interpreter.map(|word| if word == "/bin/sh" { shell } else { word }).chain(["-c", text]).collect()
        }
    };
    Program::Command([shell, "-c", READER, path].into_iter().chain(words).map(str::to_owned).collect())
}

impl Pipe {
    /// Sends a backup, and waits until the pod has all of it. `progress` words the number of bytes so far.
    pub(super) async fn send(self, mut download: Download<'_>, progress: impl Fn(u64) -> String) -> Result<(), Failure> {
        let Self { mut stdin, has_succeeded, pod } = self;
        let lost = |why: &dyn std::fmt::Display| format!("cannot send the backup to {pod}: {why}");
        let (mut shown, mut sent) = (Progress::start(), 0);
        while let piece @ [_, ..] = download.data.fill_buf().await? {
            let length = piece.len();
            stdin.write_all(piece).await.map_err(|error| lost(&error))?;
            download.data.consume(length);
            sent += length as u64;
            shown.report(|| progress(sent));
        }
        if !download.is_complete.get() {
            return Err(lost(&"restic has not read all of it").into());
        }
        stdin.shutdown().await.map_err(|error| lost(&error))?;
        match has_succeeded.await {
            Some(true) => Ok(()),
            _ => Err(lost(&"the connection has ended too early").into()),
        }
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
        let Program::Command(words) = reading(program, "sh", &path) else { unreachable!() };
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
