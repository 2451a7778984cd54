//! The shell commands through which a script of the policy gets into a pod without a file, and gets its input there.

use std::future::pending;

use futures::FutureExt as _;
use guardian_cluster::exec::Usage;
use tokio::io::{self, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

/// The interpreters that can be given a script without a file.
const SHELLS: [&str; 4] = ["sh", "bash", "dash", "ash"];

/// Calls the function `guardian_run`, and closes its output when standard input ends.
///
/// A container runtime neither ends a command nor closes its output when the client goes away, so a dump would keep its locks for ever.
/// It does close the input. A signal to all processes is no way out: process 1 would inherit some of them, and if that is PostgreSQL,
/// it takes their death for a crash of the server. With a closed output, each process is collected by its own parent.
const WATCHED: &str = r#"exec 3<&0 4>&1
code=$({ { (guardian_run "$@") < /dev/null 3<&- 4>&- 5>&-; echo $? >&5; } | {
  exec 6<&0 < /dev/null 2> /dev/null 5>&-
  cat <&6 >&4 & relay=$!
  exec 6<&- 4>&-
  { read -r _ <&3; kill $relay; } & watcher=$!
  wait $relay; relayed=$?; kill $watcher; wait; exit $relayed
} > /dev/null; } 5>&1) || { echo 'cat has failed, or the image lacks it.' >&2; exit 1; }
exit "${code:-1}""#;

/// Calls the function `guardian_run` without its output, and prints an empty line before and after.
///
/// The data may be sent only after the first line, because `head` can read ahead. The second one asks the client to stop sending. What is
/// under way by then has to be read, or the exit code never arrives.
const FED: &str = r#"echo; (guardian_run "$@") > /dev/null; code=$?; echo; cat > /dev/null; exit $code"#;

/// The last line of a script on its way into a pod. Without it, the connection was cut or `head` has failed, and nothing of the script runs.
const END_OF_SCRIPT: &str = "#guardian-end";
const INCOMPLETE: &str = "The script has not arrived whole. If the image has no head, add inject.shell to the policy.";

/// The shell with which a command begins.
pub(crate) fn named_shell(words: &[String]) -> Option<&str> {
    let program = words.first()?;
    SHELLS.contains(&program.rsplit('/').next()?).then_some(program)
}

/// What standard input carries after the script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Input {
    /// Nothing.
    None,
    /// Nothing, but its end means that nobody reads the output any more.
    Watched,
    /// The input of the command, whose output is then dropped.
    Data,
}

/// The command that reads a shell script from standard input, and runs it, and the text to send. `tools` is the directory of the shell
/// that the guardian has copied into the pod, or empty.
pub(super) fn of_script(script: &str, tools: &str, input: Input) -> Option<(Vec<String>, String)> {
    let line = script.lines().next()?.strip_prefix("#!")?;
    let shell = line.split_whitespace().filter_map(|word| word.rsplit('/').next()).find(|word| SHELLS.contains(word))?;
    let (shell, path) = match tools {
        "" => (shell.to_owned(), String::new()),
        _ => (if shell == "sh" { format!("{tools}sh") } else { shell.to_owned() }, format!("PATH=$PATH:{tools}; ")),
    };
    let is_option =
        |word: &&str| word.strip_prefix('-').is_some_and(|letters| letters.chars().all(|letter| "aefuvxC".contains(letter)));
    let options: String = line.split_whitespace().filter(is_option).flat_map(|option| ["set ", option, "; "]).collect();
    let sent = format!("{script}\n{END_OF_SCRIPT}");
    let read = format!(r#"guardian_script="{options}$(head -c {})""#, sent.len());
    let check = format!("case $guardian_script in *'{END_OF_SCRIPT}') ;; *) echo '{INCOMPLETE}' >&2; exit 127;; esac");
    let function = r#"guardian_run() { eval "$guardian_script"; }"#;
    let run = match input {
        Input::None => r#"eval "$guardian_script" < /dev/null"#.to_owned(),
        Input::Watched => format!("{function}; {WATCHED}"),
        Input::Data => format!("{function}; {FED}"),
    };
    Some((vec![shell, "-c".to_owned(), format!("{path}{read}; {check}; {run}")], sent))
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
        Input::Watched => WATCHED,
        Input::Data => FED,
    };
    [&["sh", "-c", &format!(r#"guardian_run() {{ "$@"; }}; {wrapper}"#), "sh"].map(str::to_owned), words].concat()
}

/// Sends a command of [`of_script`] its script and then its input, until its output ends. It fails only if `output` does: if the command
/// ends early, its result says why.
pub(super) async fn pipe(
    mut stdin: impl AsyncWrite + Unpin,
    stdout: impl AsyncRead + Unpin,
    script: &str,
    input: Option<&mut (dyn AsyncRead + Unpin)>,
    output: &mut (impl AsyncWrite + Unpin),
) -> io::Result<()> {
    drop(stdin.write_all(script.as_bytes()).await);
    let mut stdout = io::BufReader::with_capacity(Usage::BACKUP.buffer, stdout);
    if let Some(input) = input
        && stdout.read_u8().await.is_ok()
    {
        let send = async {
            io::copy_buf(&mut io::BufReader::with_capacity(Usage::BACKUP.buffer, input), &mut stdin).await?;
            stdin.shutdown().await
        };
        tokio::select! {
            _ = stdout.read_u8() => {}
            never = send.then(|_| pending()) => never,
        }
        drop(stdin.shutdown().await);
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
        let (words, sent_script) = of_script(&script, "", input).unwrap();
        let mut shell = start(&words);
        let (mut of_shell, mut stdout) = (shell.stdin.take().unwrap(), shell.stdout.take().unwrap());
        // Only dropping closes the input of a child, and `pipe` shuts it down.
        let (mut stdin, mut sent) = io::duplex(1024);
        let relay = async move { io::copy(&mut sent, &mut of_shell).await }.then(|_| pending());
        let data: Option<&mut (dyn AsyncRead + Unpin)> = if input == Input::Data { Some(&mut data) } else { None };
        tokio::select! {
            piped = pipe(&mut stdin, &mut stdout, &sent_script, data, &mut output) => piped.unwrap(),
            never = relay => never,
        }
        (String::from_utf8(output).unwrap(), shell.wait().await.unwrap().code())
    }

    #[tokio::test]
    async fn a_script_runs_although_its_input_stays_open_and_cannot_read_itself() {
        for input in [Input::None, Input::Watched] {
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
        let mut shell = start(&of_command(&["yes".to_owned()], Input::Watched));
        let mut stdout = shell.stdout.take().unwrap();
        stdout.read_u8().await.unwrap();
        // This closes the input.
        assert!(!shell.wait().await.unwrap().success());
    }

    #[tokio::test]
    async fn nothing_runs_of_a_script_that_was_cut_off() {
        for input in [Input::None, Input::Watched, Input::Data] {
            let (words, sent) = of_script("#!/bin/sh\necho /data/old\n", "", input).unwrap();
            let mut shell = start(&words);
            shell.stdin.take().unwrap().write_all(sent.split_once("/old").unwrap().0.as_bytes()).await.unwrap();
            let ended = shell.wait_with_output().await.unwrap();
            assert_eq!((ended.status.code(), ended.stdout), (Some(127), Vec::new()), "{input:?}");
        }
    }

    #[test]
    fn only_shell_scripts_can_run_without_a_file() {
        assert_eq!(of_script("#!/usr/bin/env bash\n", "", Input::None).unwrap().0[0], "bash");
        assert_eq!(of_script("#!/bin/sh\n", "/guardian/shell/", Input::None).unwrap().0[0], "/guardian/shell/sh");
        assert_eq!(of_script("#!/usr/bin/python3\n", "", Input::None), None);
    }
}
