//! `guardian backup receive`, which runs in the pod of a restore or a proof.

use std::net::SocketAddr;
use std::process::Stdio;

use tokio::io::{self, AsyncBufRead, AsyncBufReadExt as _, AsyncWrite, AsyncWriteExt as _, BufWriter};
use tokio::process::Command;

use super::BUFFER;
use super::channel::Identity;
use crate::ops::backup::pipe;
use crate::plumbing::failure::Failure;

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
    let passed = pass_on(input, BufWriter::with_capacity(BUFFER, stdin)).await;
    let status = child.wait().await.map_err(|error| format!("cannot wait for the step: {error}"))?;
    passed.map_err(|error| format!("the direct connection has broken: {error}"))?;
    if status.success() { Ok(()) } else { Err(status.to_string().into()) }
}

/// Fails only if the input does. If the step stops reading, its own result says why.
async fn pass_on(from: &mut (impl AsyncBufRead + Unpin), mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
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
    async fn a_step_fails_with_a_broken_input_even_if_it_is_content_with_what_has_arrived() {
        for (is_broken, script, expected) in [
            (false, r#"[ "$(cat)" = "rows and more" ]"#, None),
            (false, "exit 3", Some("exit status: 3")),
            (true, "cat > /dev/null", Some("the direct connection has broken: cut")),
        ] {
            let pieces = [Ok(&b"rows"[..]), if is_broken { Err(io::Error::other("cut")) } else { Ok(&b" and more"[..]) }];
            let ended = run(&["sh", "-c", script].map(str::to_owned), &mut StreamReader::new(stream::iter(pieces))).await;
            assert_eq!(ended.err().map(|error| error.to_string()).as_deref(), expected);
        }
    }
}
