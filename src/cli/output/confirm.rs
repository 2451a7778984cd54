//! Asks the person at the terminal for confirmation.

use std::io::{self, BufRead as _, IsTerminal as _, Write as _};

use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;

/// Lists the affected objects and the consequence, and continues only after a yes. `danger` is the reason for the question, for the error
/// without a terminal.
pub(in crate::cli) fn confirm(cluster: &Cluster, danger: &str, concerned: &[String], what: &str) -> Result<(), Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::usage(format!("{danger}. There is no terminal to ask on: confirm with --yes")));
    }
    for line in concerned {
        say!("{line}");
    }
    let answer = ask(&format!("{what} Continue in {}?", cluster.name));
    let is_yes = answer.map_err(|error| format!("cannot read the answer: {error}"))?;
    if is_yes { Ok(()) } else { Err("cancelled: nothing was changed".into()) }
}

/// Asks on standard error, because standard output is for results. Any answer except yes counts as no.
pub(in crate::cli) fn ask(question: &str) -> io::Result<bool> {
    anstream::eprint!("{question} [y/N] ");
    io::stderr().flush()?;
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer)?;
    Ok(is_yes(&answer))
}

/// Whether a person sees what the command prints, and can answer.
pub(in crate::cli) fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

fn is_yes(answer: &str) -> bool {
    ["y", "yes"].contains(&answer.trim().to_lowercase().as_str())
}

#[cfg(test)]
mod tests {
    use super::is_yes;

    #[test]
    fn only_a_yes_is_a_yes() {
        for (answer, yes) in
            [("y\n", true), (" YES \n", true), ("\n", false), ("", false), ("n\n", false), ("yesterday\n", false)]
        {
            assert_eq!(is_yes(answer), yes, "{answer:?}");
        }
    }
}
