//! `guardian backup receive`, which runs in the pod of a restore.

use std::net::SocketAddr;
use std::process::Stdio;

use tokio::io::{self, AsyncBufRead, AsyncBufReadExt as _, AsyncWrite, AsyncWriteExt as _, BufWriter};
use tokio::process::Command;

use super::BUFFER;
use super::channel::Identity;
use crate::ops::backup::pipe;
use crate::ops::failure::Failure;

/// Prints its certificate, connects to the sender, and runs a step with what that sends as its input.
pub(crate) async fn receive(address: SocketAddr, sender: &str, step: &[String]) -> Result<(), Failure> {
    let identity = Identity::new()?;
    anstream::println!("{}", identity.certificate());
    run(step, &mut identity.connect(sender, address).await?).await
}

async fn run(step: &[String], input: &mut (impl AsyncBufRead + Unpin)) -> Result<(), Failure> {
    let (program, arguments) = step.split_first().ok_or("there is no step to run")?;
    let started = Command::new(program).args(arguments).stdin(Stdio::piped()).spawn();
    let mut child = started.map_err(|error| format!("cannot start {program}: {error}"))?;
    let stdin = child.stdin.take().ok_or("the step has no standard input")?;
    pipe::enlarge(&stdin);
    let mut stdin = BufWriter::with_capacity(BUFFER, stdin);
    let passed = pass_on(input, &mut stdin).await;
    if passed.is_err() {
        // The step must not see the end of its input, because it would blame the archive for what is missing.
        drop(child.kill().await);
    }
    drop(stdin);
    passed.map_err(|error| format!("the direct connection has broken: {error}"))?;
    let status = child.wait().await.map_err(|error| format!("cannot wait for the step: {error}"))?;
    if status.success() { Ok(()) } else { Err(status.to_string().into()) }
}

/// Fails only if the input does. If the step stops reading, its own result says why.
async fn pass_on(from: &mut (impl AsyncBufRead + Unpin), to: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
    while let bytes @ [_, ..] = from.fill_buf().await?
        && to.write_all(bytes).await.is_ok()
    {
        let length = bytes.len();
        from.consume(length);
    }
    drop(to.flush().await);
    Ok(())
}

#[cfg(test)]
mod tests {
    use futures::stream;
    use tokio_util::io::StreamReader;

    use super::*;

    #[tokio::test]
    async fn a_step_succeeds_only_with_all_of_its_input_and_never_sees_the_end_of_a_broken_one() {
        for (is_broken, code, expected) in [(false, 0, ""), (false, 3, "exit status: 3"), (true, 0, "has broken")] {
            let directory = tempfile::tempdir().unwrap();
            let file = directory.path().join("input");
            let script = format!(r#"input=$(cat); echo "$input" > "$0"; exit {code}"#);
            let pieces = [Ok(&b"rows"[..]), if is_broken { Err(io::Error::other("cut")) } else { Ok(&b" and more"[..]) }];
            let step = ["sh", "-c", &script, file.to_str().unwrap()].map(str::to_owned);
            let error = run(&step, &mut StreamReader::new(stream::iter(pieces))).await.err().map(|error| error.to_string());
            assert!(error.as_deref().map_or(expected.is_empty(), |error| !expected.is_empty() && error.contains(expected)));
            assert_eq!(std::fs::read_to_string(file).ok().as_deref(), (!is_broken).then_some("rows and more\n"));
        }
    }
}
