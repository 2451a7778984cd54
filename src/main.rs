//! `guardian`: all parts of stateful-guardian in one binary, as subcommands.

use std::process::ExitCode;

use stateful_guardian::cli::Cli;

fn main() -> ExitCode {
    // An image cannot contain its own digest, so a publication compiles the command again. Only this file reads the variable, to keep that short.
    Cli::from_command_line().run(option_env!("GUARDIAN_PUBLISHED_IMAGE"))
}
