//! What `approve` and `enable` print about policies.

use guardian_policy::Program;

use crate::plumbing::approve::{Approval, Stored};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::dry;

/// Maximum number of characters shown of a command.
const SHOWN: usize = 80;

/// What a policy would run, for the person who decides.
pub(in crate::cli) fn programs(Stored { name, policy, .. }: &Stored) -> String {
    match policy {
        Err(invalid) => format!("policy {name} cannot be read: {invalid}\n"),
        Ok(policy) => {
            let lines = policy.programs().into_iter().map(|(path, program)| format!("  {path}: {}\n", shown(program)));
            format!("policy {name}, revision {}, runs in pods:\n{}", policy.revision, lines.collect::<String>())
        }
    }
}

fn shown(program: &Program) -> String {
    match program {
        Program::Script { name, .. } => format!("script {name}"),
        Program::Command(argv) => {
            let text: String = format!("{argv:?}").chars().take(SHOWN + 1).collect();
            if text.chars().count() > SHOWN { text.chars().take(SHOWN).chain(['…']).collect() } else { text }
        }
    }
}

pub(in crate::cli) fn print(results: &[Approval<'_>], dry_run: bool) {
    for (Stored { name, digest, .. }, result) in results {
        match result {
            Ok(()) => {
                anstream::println!("policy {name} approved, revision {}{}", digest.get(..16).unwrap_or_default(), dry(dry_run));
            }
            Err(error) => say!("guardian: {error}"),
        }
    }
}

/// Fails if a policy was not approved. The reasons have been printed already.
pub(in crate::cli) fn require_all(results: &[Approval<'_>]) -> Result<(), Failure> {
    match results.iter().filter(|(_, result)| result.is_err()).count() {
        0 => Ok(()),
        denied => Err(format!("{denied} of the policies could not be approved").into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> String {
        let data =
            [("policy.yaml", text), ("rejoin.sh", "#!/bin/sh\nsecret\n")].map(|(key, text)| (key.to_owned(), text.to_owned()));
        programs(&Stored::new("db", &data.into(), "shop", None))
    }

    #[test]
    fn whoever_decides_sees_what_would_run_by_name() {
        let argument = "x".repeat(100);
        let hooks = format!("hooks: {{rejoin: {{script: rejoin.sh}}, preStop: {{command: [save, {argument}]}}}}\n");
        let text = shown(&format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{hooks}"));
        let (first, rest) = text.split_once('\n').unwrap();
        assert!(first.starts_with("policy db, revision ") && first.ends_with(", runs in pods:"), "{first}");
        let command: String = format!("[\"save\", \"{argument}").chars().take(80).collect();
        assert_eq!(rest, format!("  hooks.rejoin: script rejoin.sh\n  hooks.preStop: {command}…\n"));
        assert!(shown("nonsense").starts_with("policy db cannot be read: "));
    }
}
