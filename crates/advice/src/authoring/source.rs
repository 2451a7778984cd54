//! The text of a program, and its interpreter.

use guardian_policy::Program;

/// The shells whose option `-n` reads a script, and runs nothing of it.
const SHELLS: [&str; 4] = ["sh", "bash", "dash", "ash"];

/// A script, or the text in a command such as `[sh, -c, TEXT]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source<'p> {
    /// The key of a script in its ConfigMap.
    pub key: Option<&'p str>,
    /// A path, or a name to look up in `PATH`.
    pub interpreter: &'p str,
    /// What the interpreter reads.
    pub text: &'p str,
}

impl<'p> Source<'p> {
    /// `None` for a command that needs no interpreter.
    #[must_use]
    pub fn of(program: &'p Program) -> Option<Self> {
        match program {
            Program::Script { name, text } => {
                let mut words = text.lines().next()?.strip_prefix("#!")?.split_whitespace();
                let interpreter = words.find(|word| !word.ends_with("/env") && !word.starts_with('-') && !word.contains('='))?;
                Some(Self { key: Some(name), interpreter, text })
            }
            Program::Command(words) => {
                let (interpreter, arguments) = words.split_first()?;
                let takes_text = |word: &&String| word.starts_with('-') && !word.starts_with("--") && word.contains('c');
                let is_option = |word: &&String| word.starts_with('-') || *word == "pipefail";
                arguments.iter().take_while(is_option).find(takes_text)?;
                let source = Self { key: None, interpreter, text: arguments.iter().find(|word| !is_option(word))? };
                source.shell().map(|_| source)
            }
        }
    }

    /// The name of its shell, if that can test the syntax.
    #[must_use]
    pub fn shell(&self) -> Option<&'static str> {
        SHELLS.into_iter().find(|shell| self.interpreter.rsplit('/').next() == Some(shell))
    }

    /// The options with which the shell tests the text on its standard input.
    #[must_use]
    pub fn syntax_options(&self) -> &'static [&'static str] {
        // Bash does not run the `shopt` that allows such patterns.
        if self.shell() == Some("bash") && self.text.contains("extglob") { &["-O", "extglob", "-n"] } else { &["-n"] }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_and_texts_for_a_shell_have_an_interpreter() {
        for (line, interpreter) in [("#!/bin/sh -e", "/bin/sh"), ("#! /usr/bin/env -S A=1 bash -e", "bash")] {
            let script = Program::Script { name: "a".to_owned(), text: format!("{line}\n").into() };
            assert_eq!(Source::of(&script).unwrap().interpreter, interpreter);
        }
        for (line, text) in
            [("sh -ec a", Some("a")), ("bash -o pipefail -c a b", Some("a")), ("sh file -c a", None), ("psql -c a", None)]
        {
            let command = Program::Command(line.split(' ').map(str::to_owned).collect());
            assert_eq!(Source::of(&command).map(|source| source.text), text, "{line}");
        }
    }
}
