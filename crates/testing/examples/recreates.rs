//! `recreates ANSWER USED FREE < LOG` succeeds if the controller would recreate a pod whose server no longer starts. `ANSWER` is the
//! last one of the command `reserve`, and the numbers are the bytes of the last measurement. The histories in `e2e/twins` call it.

use std::error::Error;
use std::process::ExitCode;
use std::{env, io};

use guardian_ledger::{PodUse, Reserve, VolumeUse};
use guardian_lifecycle::capacity::{LastWords, needs_reserve};
use jiff::Timestamp;

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let [answer, used, free] = arguments.as_slice() else { return Err("usage: recreates ANSWER USED FREE < LOG".into()) };
    let used = used.parse()?;
    let volume = VolumeUse { used, size: used + free.parse::<u64>()?, ..VolumeUse::default() };
    let pod = PodUse { volumes: [("data".to_owned(), volume)].into(), reserve: Reserve::parse(answer, ""), ..PodUse::default() };
    let last_words = LastWords::of(&io::read_to_string(io::stdin())?);
    Ok(if needs_reserve(&pod, last_words, Timestamp::UNIX_EPOCH) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
