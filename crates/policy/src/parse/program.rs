//! Programs: what can never run is an error; what can run, but hardly as it is meant, is a doubt.

use encoding_rs::Encoding;
use guardian_hook::protocol::Program;
use guardian_objects::names::POLICY_KEY;
use guardian_policy_text::shared::{self, SharedFunctions};
use serde_saphyr::Location;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use super::Check;
use crate::limits::MAX_SCRIPT_BYTES;
use crate::problem::{Problem, quote};
use crate::written::value::Spanned;
use crate::yaml;

/// Programs that read a text as commands.
const SHELLS: [&str; 7] = ["sh", "bash", "dash", "ash", "ksh", "mksh", "zsh"];
/// Programs that pass their arguments to a shell, or in which the signs of a shell mean something else.
const OWN_SYNTAX: [&str; 9] = ["ssh", "su", "runuser", "script", "watch", "expr", "test", "[", "find"];
/// What connects commands in a shell, and is an argument like any other without one.
const OPERATORS: [&str; 9] = ["|", "||", "&&", ">", ">>", "2>&1", ">/dev/null", "2>/dev/null", "&>/dev/null"];
/// Quotes of a shell, and those that word processors and web pages make of them.
const QUOTES: [char; 7] = ['\'', '"', '“', '”', '„', '‘', '’'];

impl Check<'_> {
    pub(super) fn program(
        &mut self,
        path: &str,
        at: Location,
        script: Option<Spanned<String>>,
        command: Option<Spanned<Vec<String>>>,
    ) -> Program {
        let nothing = Program::Command(Vec::new());
        match (script, command) {
            (Some(script), None) => self.script(&format!("{path}.script"), script),
            (None, Some(command)) => self.command(&format!("{path}.command"), command),
            (Some(_), Some(command)) => {
                self.error(path, command.referenced, Problem::TwoPrograms);
                nothing
            }
            (None, None) => {
                self.error(path, at, Problem::NoProgram);
                nothing
            }
        }
    }

    fn command(&mut self, path: &str, Spanned { value: argv, referenced: at }: Spanned<Vec<String>>) -> Program {
        if argv.first().is_none_or(String::is_empty) {
            self.error(path, at, Problem::EmptyCommand);
        } else if argv.iter().any(|argument| argument.contains('\0')) {
            self.error(path, at, Problem::ZeroByte);
        } else if let Some(doubt) = doubt(&argv) {
            self.doubt(path, at, doubt);
        }
        Program::Command(argv)
    }

    fn script(&mut self, path: &str, script: Spanned<String>) -> Program {
        let Spanned { value: name, referenced: at } = script;
        let text = self.whole_script(&name).unwrap_or_else(|problem| {
            self.error(path, at, problem);
            String::new()
        });
        if let Some(doubt) = doubt_about_script(&name, &text) {
            self.doubt(path, at, doubt);
        }
        Program::Script { text: shared(&text), name }
    }

    /// The script with this key, as it is sent to a pod.
    fn whole_script(&mut self, name: &str) -> Result<String, Problem> {
        let stored = match self.data.get(name) {
            Some(_) if name == POLICY_KEY => return Err(Problem::PolicyAsScript),
            Some(stored) => stored,
            // Not a possible key. It may contain a password, so the message does not quote it.
            None if name.contains(char::is_whitespace) => return Err(Problem::InlineScript),
            None => {
                let others = self.data.keys().map(String::as_str).filter(|k| *k != POLICY_KEY);
                return Err(Problem::NoSuchScript { script: name.to_owned(), nearest: yaml::nearest(name, others) });
            }
        };
        let pieces = pieces(name, stored, self.shared.as_ref())?;
        let size: usize = pieces.iter().map(|piece| piece.len()).sum();
        if size > MAX_SCRIPT_BYTES {
            return Err(Problem::ScriptTooLarge { name: name.to_owned(), size });
        }
        self.pasted_bytes += size.saturating_sub(stored.len());
        shebang(name, stored).map_or_else(|| Ok(pieces.concat()), Err)
    }
}

/// The parts of a stored script, with the shared functions that it includes.
fn pieces<'s>(name: &str, stored: &'s str, functions: Option<&'s SharedFunctions>) -> Result<Vec<&'s str>, Problem> {
    if !stored.contains(shared::INCLUDE) {
        return Ok(vec![stored]);
    }
    let functions = functions.ok_or_else(|| Problem::IncludeWithoutSharing(name.to_owned()))?;
    match functions.missing_for(stored) {
        Some(function) => Err(Problem::NoSuchFunction { script: name.to_owned(), function: function.to_owned() }),
        None => Ok(functions.pieces(stored).collect()),
    }
}

/// Keeps each script once in memory. Those of a built-in policy take some hundred kilobytes, and a cluster can have thousands of policies.
fn shared(text: &str) -> Arc<str> {
    static SCRIPTS: Mutex<BTreeSet<Arc<str>>> = Mutex::new(BTreeSet::new());
    let mut scripts = SCRIPTS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = scripts.get(text) {
        return Arc::clone(known);
    }
    scripts.retain(|script| Arc::strong_count(script) > 1);
    let new = Arc::<str>::from(text);
    scripts.insert(Arc::clone(&new));
    new
}

/// Why the first line names no interpreter.
fn shebang(name: &str, text: &str) -> Option<Problem> {
    if Encoding::for_bom(text.as_bytes()).is_some() {
        return Some(Problem::ByteOrderMark(name.to_owned()));
    }
    let first = text.split('\n').next().unwrap_or_default();
    match first.strip_prefix("#!") {
        Some(line) if line.ends_with('\r') => Some(Problem::CarriageReturn(name.to_owned())),
        Some(line) if !line.trim().is_empty() => None,
        _ => Some(Problem::NoShebang(name.to_owned())),
    }
}

/// What a script says that its interpreter takes otherwise.
fn doubt_about_script(name: &str, text: &str) -> Option<Problem> {
    let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
    let words: Vec<&str> = first.trim_start_matches("#!").split_ascii_whitespace().collect();
    let (path, passed) = words.split_first()?;
    let by_env = base(path) == "env" && passed.first().is_some_and(|program| !program.starts_with('-'));
    // The program with what is before it, and its options.
    let (program, options) = words.split_at(if by_env { 2 } else { 1 });
    let is_shell = program.last().is_some_and(|program| SHELLS.contains(&base(program)));
    // Linux passes everything behind the path as one argument.
    if passed.len() > 1 && (by_env || is_shell) {
        let found = passed.join(" ");
        let instead = if is_shell {
            let [line, next] = [format!("#!{}", program.join(" ")), format!("set {}", options.join(" "))];
            format!("{} and, in the next line, {}", quote(&line), quote(&next))
        } else {
            quote(&format!("#!{path} -S {found}"))
        };
        return Some(Problem::OneArgument { found, instead });
    }
    // Other languages take a carriage return for white space.
    let line = rest.split('\n').position(|line| line.ends_with('\r')).filter(|_| is_shell)?;
    Some(Problem::CarriageReturnBelow { script: name.to_owned(), line: line + 2 })
}

/// What a command says that only a shell would understand, or that a shell does not get.
fn doubt(argv: &[String]) -> Option<Problem> {
    let program = argv.first()?;
    if program.contains(char::is_whitespace) {
        return Some(Problem::OneWord { found: program.clone(), instead: split(&argv.join(" ")) });
    }
    if let Some(quoted) = argv.iter().find(|argument| is_quoted(argument)) {
        return Some(Problem::Quoted(quoted.clone()));
    }
    if let Some(shell) = argv.iter().position(|argument| SHELLS.contains(&base(argument))) {
        return lost(argv.get(shell..)?);
    }
    let has_own_syntax = argv.iter().any(|argument| OWN_SYNTAX.contains(&base(argument)));
    let found = argv.iter().find(|argument| OPERATORS.contains(&argument.as_str()) || has_variable(argument))?;
    (!has_own_syntax).then(|| Problem::NoShell(found.clone()))
}

/// The command as a list, as it was probably meant.
fn split(command: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || " _./:=@%+-".contains(c);
    match command.chars().all(is_plain) {
        true => format!("[{}]", command.split_whitespace().collect::<Vec<_>>().join(", ")),
        false => format!("[sh, -c, '{}']", command.replace('\'', "''")),
    }
}

/// The arguments behind the text of `sh -c`, which that text does not use.
fn lost(shell: &[String]) -> Option<Problem> {
    let is_option = |argument: &&String| argument.starts_with('-') && !argument.starts_with("--");
    let options = shell.iter().skip(1).take_while(is_option).position(|option| option.ends_with('c'))?;
    let (text, more) = shell.get(options + 2..)?.split_first()?;
    let is_lost = !more.is_empty() && !text.contains('$');
    is_lost.then(|| Problem::OnlyFirst { ran: text.clone(), instead: format!("{text} {}", more.join(" ")) })
}

/// Whether the whole text is in quotes, which only a shell would remove, or not even that.
fn is_quoted(text: &str) -> bool {
    let mut inner = text.chars();
    let (first, last) = (inner.next(), inner.next_back());
    let both = [first, last].map(|end| end.is_some_and(|end| QUOTES.contains(&end)));
    both == [true, true] && !inner.as_str().contains([first.unwrap_or_default(), '$'])
}

/// Whether a shell would replace a part of the text: `$NAME`, `${NAME}` or `$(NAME)`. Names in lower case are as likely MongoDB's operators or
/// another language's variables.
fn has_variable(text: &str) -> bool {
    text.split('$').skip(1).any(|rest| {
        let name = rest.trim_start_matches(['{', '(']);
        let name = name.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next().unwrap_or_default();
        // `$ENV` is a variable of Perl and jq.
        name.len() > 1
            && name != "ENV"
            && name.starts_with(|c: char| c.is_ascii_uppercase())
            && !name.contains(|c: char| c.is_ascii_lowercase())
    })
}

/// The last part of a path.
fn base(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}
