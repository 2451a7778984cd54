//! The shell commands through which a script of the policy gets into a pod without a file, and gets its input there.

use std::future::pending;

use futures::FutureExt as _;
use tokio::io::{self, AsyncBufRead, AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

use crate::cluster::exec::Usage;

/// The interpreters that can be given a script without a file.
const SHELLS: [&str; 4] = ["sh", "bash", "dash", "ash"];

/// Calls the function `guardian_run`, and closes its output when standard input ends.
///
/// A container runtime neither ends a command nor closes its output when the client goes away, so a dump would keep its locks for ever.
/// It does close the input. A signal to all processes is no way out: process 1 would inherit some of them, and if that is PostgreSQL,
/// it takes their death for a crash of the server. With a closed output, each process is collected by its own parent.
///
/// The connection closes as soon as the command has ended, and what a slow client has not read by then can be lost. So the output ends
/// with a mark, and the command waits until the client has seen that, and has closed the input.
const WATCHED: &str = r#"exec 3<&0 4>&1
code=$({ { (guardian_run "$@") < /dev/null 3<&- 4>&- 5>&-; echo $? >&5; } | {
  exec 6<&0 < /dev/null 2> /dev/null 5>&-
  cat <&6 >&4 & relay=$!
  exec 6<&- 4>&-
  { read -r _ <&3; kill $relay; } & watcher=$!
  wait $relay; kill $watcher; wait
} > /dev/null; } 5>&1)
printf %s "$guardian_end" & read -r _; kill $! 2> /dev/null; wait; exit "$code""#;

/// Calls the function `guardian_run` without its output, and prints an empty line before and after.
///
/// The data may be sent only after the first line, because `head` can read ahead. The second one asks the client to stop sending. What is
/// under way by then has to be read, or the exit code never arrives.
const FED: &str = r#"echo; (guardian_run "$@") > /dev/null; code=$?; echo; cat > /dev/null; exit $code"#;

/// A random number that follows the output of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct EndMark(u128);

impl EndMark {
    pub(super) fn new() -> Self {
        Self(fastrand::u128(..))
    }

    fn text(self) -> String {
        format!("{:032x}", self.0)
    }

    fn wrapper(self) -> String {
        format!("guardian_end={}; {WATCHED}", self.text())
    }

    /// Passes on what comes before the mark, and fails if the output ends without it.
    async fn copy(self, from: &mut (impl AsyncBufRead + Unpin), to: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
        let (mark, mut held) = (self.text(), Vec::new());
        while held != mark.as_bytes() {
            let piece = from.fill_buf().await?;
            let length = piece.len();
            if length == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            held.extend_from_slice(piece);
            from.consume(length);
            let last = held.split_off(held.len().saturating_sub(mark.len()));
            to.write_all(&std::mem::replace(&mut held, last)).await?;
        }
        to.flush().await
    }
}

/// What standard input carries after the script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Input {
    /// Nothing.
    None,
    /// Nothing, but its end means that nobody reads the output any more.
    Watched(EndMark),
    /// The input of the command, whose output is then dropped.
    Data,
}

/// The command that reads a shell script from standard input, and runs it. `tools` is the directory of the shell that the guardian has
/// copied into the pod, or empty.
pub(super) fn of_script(script: &str, tools: &str, input: Input) -> Option<Vec<String>> {
    let line = script.lines().next()?.strip_prefix("#!")?;
    let shell = line.split_whitespace().filter_map(|word| word.rsplit('/').next()).find(|word| SHELLS.contains(word))?;
    let (shell, path) = match tools {
        "" => (shell.to_owned(), String::new()),
        _ => (if shell == "sh" { format!("{tools}sh") } else { shell.to_owned() }, format!("PATH=$PATH:{tools}; ")),
    };
    let is_option =
        |word: &&str| word.strip_prefix('-').is_some_and(|letters| letters.chars().all(|letter| "aefuvxC".contains(letter)));
    let options: String = line.split_whitespace().filter(is_option).flat_map(|option| ["set ", option, "; "]).collect();
    let read = format!(r#""{options}$(head -c {})""#, script.len());
    let run = match input {
        Input::None => format!("eval {read} < /dev/null"),
        Input::Watched(mark) => {
            format!(r#"guardian_script={read}; guardian_run() {{ eval "$guardian_script"; }}; {}"#, mark.wrapper())
        }
        Input::Data => format!(r#"guardian_script={read}; guardian_run() {{ eval "$guardian_script"; }}; {FED}"#),
    };
    Some(vec![shell, "-c".to_owned(), format!("{path}{run}")])
}

/// Lets a command find the programs of the copied shell, as the runner does.
pub(super) fn with_tools(words: &[String], tools: &str) -> Vec<String> {
    let prefix = [format!("{tools}sh"), "-c".to_owned(), format!(r#"PATH=$PATH:{tools}; exec "$@""#), "sh".to_owned()];
    [if tools.is_empty() { &[] } else { &prefix[..] }, words].concat()
}

/// The command that runs these words.
pub(super) fn of_command(words: &[String], input: Input) -> Vec<String> {
    let wrapper = match input {
        Input::None => return words.to_vec(),
        Input::Watched(mark) => mark.wrapper(),
        Input::Data => FED.to_owned(),
    };
    [&["sh", "-c", &format!(r#"guardian_run() {{ "$@"; }}; {wrapper}"#), "sh"].map(str::to_owned), words].concat()
}

/// Sends a command of [`of_script`] its script and then its input, until its output ends. If it ends early, its status says why.
pub(super) async fn pipe(
    stdin: &mut (impl AsyncWrite + Unpin),
    stdout: &mut (impl AsyncRead + Unpin),
    (script, kind): (&str, Input),
    input: Option<&mut (dyn AsyncRead + Unpin)>,
    output: &mut (impl AsyncWrite + Unpin),
) -> io::Result<()> {
    stdin.write_all(script.as_bytes()).await?;
    let mut stdout = io::BufReader::with_capacity(Usage::BACKUP.buffer, stdout);
    if let Some(input) = input {
        stdout.read_u8().await?;
        let send = async {
            io::copy_buf(&mut io::BufReader::with_capacity(Usage::BACKUP.buffer, input), stdin).await?;
            stdin.shutdown().await
        };
        tokio::select! {
            ended = stdout.read_u8() => drop(ended?),
            never = send.then(|_| pending()) => never,
        }
        stdin.shutdown().await?;
    }
    if let Input::Watched(mark) = kind {
        let copied = mark.copy(&mut stdout, output).await;
        copied.and(stdin.shutdown().await)?;
    }
    io::copy_buf(&mut stdout, output).await.map(drop)
}

#[cfg(test)]
mod tests {
    use std::process::Stdio;

    use tokio::process::{Child, Command};

    use super::*;

    fn start(words: &[String]) -> Child {
        Command::new(&words[0]).args(&words[1..]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap()
    }

    /// Runs a script while its standard input stays open, and returns its output and its exit code.
    async fn ran(body: &str, input: Input) -> (String, Option<i32>) {
        let (script, mut data, mut output) = (format!("#!/bin/sh\n{body}\n"), io::repeat(b'x').take(1_000_000), Vec::new());
        let mut shell = start(&of_script(&script, "", input).unwrap());
        let (mut of_shell, mut stdout) = (shell.stdin.take().unwrap(), shell.stdout.take().unwrap());
        // Only dropping closes the input of a child, and `pipe` shuts it down.
        let (mut stdin, mut sent) = io::duplex(1024);
        let relay = async move { io::copy(&mut sent, &mut of_shell).await }.then(|_| pending());
        let data: Option<&mut (dyn AsyncRead + Unpin)> = if input == Input::Data { Some(&mut data) } else { None };
        tokio::select! {
            piped = pipe(&mut stdin, &mut stdout, (&script, input), data, &mut output) => piped.unwrap(),
            never = relay => never,
        }
        (String::from_utf8(output).unwrap(), shell.wait().await.unwrap().code())
    }

    #[tokio::test]
    async fn a_script_runs_although_its_input_stays_open_and_cannot_read_itself() {
        for input in [Input::None, Input::Watched(EndMark::new())] {
            assert_eq!(
                ran("cat\necho \"it's größer: $#\"; exit 75", input).await,
                ("it's größer: 0\n".to_owned(), Some(75)),
                "{input:?}"
            );
        }
    }

    #[tokio::test]
    async fn a_script_gets_exactly_its_input_and_may_leave_it_unread() {
        assert_eq!(ran("[ $(wc -c) = 1000000 ]", Input::Data).await.1, Some(0));
        assert_eq!(ran("exit 3", Input::Data).await.1, Some(3));
    }

    #[tokio::test]
    async fn a_command_whose_output_is_open_but_not_read_ends_with_its_input() {
        let mut shell = start(&of_command(&["yes".to_owned()], Input::Watched(EndMark::new())));
        let mut stdout = shell.stdout.take().unwrap();
        stdout.read_u8().await.unwrap();
        // This closes the input.
        assert!(!shell.wait().await.unwrap().success());
    }

    #[tokio::test]
    async fn an_output_is_complete_only_with_its_mark_however_it_is_split() {
        let mark = EndMark::new();
        for size in [1, 7, 4096] {
            for (sent, is_complete) in [(format!("rows{}", mark.text()), true), ("rows".repeat(20), false)] {
                let mut output = Vec::new();
                let copied = mark.copy(&mut io::BufReader::with_capacity(size, sent.as_bytes()), &mut output).await;
                assert_eq!((copied.is_ok(), output == b"rows"), (is_complete, is_complete), "{size}");
            }
        }
    }

    #[test]
    fn only_shell_scripts_can_run_without_a_file() {
        assert_eq!(of_script("#!/usr/bin/env bash\n", "", Input::None).unwrap()[0], "bash");
        assert_eq!(of_script("#!/bin/sh\n", "/guardian/shell/", Input::None).unwrap()[0], "/guardian/shell/sh");
        assert_eq!(of_script("#!/usr/bin/python3\n", "", Input::None), None);
    }
}
