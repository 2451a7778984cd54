use std::convert::Infallible;
use std::process::Stdio;

use futures::stream;
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio_util::io::ReaderStream;

use super::*;

const SUCCESS: &[u8] = br#"{"status":"Success"}"#;

fn message(channel: u8, bytes: &[u8]) -> Message {
    Message::binary([&[channel], bytes].concat())
}

fn messages(channel: u8, from: impl AsyncRead + Unpin) -> impl Stream<Item = Message> + Unpin {
    ReaderStream::new(from).map(move |piece| message(channel, &piece.unwrap()))
}

/// Returns the end and the standard output.
async fn received(mark: EndMark, from: impl Stream<Item = Message> + Unpin) -> (End, String) {
    let (mut stdout, output) = duplex(4096);
    let (stderr, errors) = duplex(1);
    drop(stderr);
    let end = receive(from.map(Ok::<_, Infallible>), UntilMark::new(mark, output), UntilMark::new(mark, errors)).await;
    let mut text = String::new();
    stdout.read_to_string(&mut text).await.unwrap();
    (end, text)
}

#[tokio::test]
async fn success_proves_nothing_wherever_either_output_is_cut() {
    let mark = EndMark::new();
    let whole = format!("rows{}000", mark.text()).into_bytes();
    for (cut_channel, whole_channel) in [(STDOUT, STDERR), (STDERR, STDOUT)] {
        for length in 0..=whole.len() {
            let sent = [message(whole_channel, &whole), message(cut_channel, &whole[..length]), message(STATUS, SUCCESS)];
            let expected = if length == whole.len() { End::Exited(0) } else { End::Unknown };
            assert_eq!(received(mark, stream::iter(sent)).await.0, expected, "{length}");
        }
    }
}

#[tokio::test]
async fn the_output_is_exact_however_it_is_split() {
    let mark = EndMark::new();
    let output = format!("{}-{}000\u{1e}", &mark.text()[..20], EndMark::new().text());
    let whole = format!("{output}{}075a line of a daemon", mark.text()).into_bytes();
    for size in 1..=whole.len() {
        let sent = whole.chunks(size).map(|piece| message(STDOUT, piece)).chain([message(STDERR, &whole)]);
        assert_eq!(received(mark, stream::iter(sent)).await, (End::Exited(75), output.clone()), "{size}");
    }
}

#[tokio::test]
async fn a_line_that_awaits_an_answer_is_passed_on_at_once() {
    let sent = stream::iter([message(STDOUT, b"\n")]);
    assert_eq!(received(EndMark::new(), sent).await, (End::Unknown, "\n".to_owned()));
}

#[tokio::test]
async fn each_shell_reports_the_exit_code_and_ends_with_its_input() {
    let cases = [("printf %s \"$0\"; exit 7", 7, "it's $text"), ("kill -9 $$", 137, ""), ("cat /proc/$PPID/cmdline >&2", 0, "")];
    for shell in ["sh", "bash"] {
        for stdin in [Stdin::Empty, Stdin::KeptOpen, Stdin::ClosedByCaller] {
            for (script, code, output) in cases {
                let mark = EndMark::new();
                let mut command = tokio::process::Command::new(shell);
                command.args(&mark.wrapper(shell, stdin)[1..]).args(["sh", "-c", script, "it's $text"]);
                let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
                let stdout = messages(STDOUT, child.stdout.take().unwrap());
                let stderr = messages(STDERR, child.stderr.take().unwrap());
                let ended = received(mark, stream::select(stdout, stderr)).await;
                assert_eq!(ended, (End::Exited(code), output.to_owned()), "{shell} {stdin:?}: {script}");
                // This closes the input.
                assert!(child.wait().await.unwrap().success());
            }
        }
    }
}
