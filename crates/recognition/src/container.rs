//! What a container shows of itself: its commands, the words in the name of its image, and its ports.

use guardian_objects::Container;

/// With one of these words in its name, an image has a tool for the database, and not its server.
const TOOLS: [&str; 20] = [
    "admin",
    "agent",
    "backup",
    "box",
    "client",
    "commander",
    "connect",
    "exporter",
    "express",
    "insight",
    "manager",
    "operator",
    "proxy",
    "registry",
    "reloader",
    "rest",
    "router",
    "sidecar",
    "ui",
    "xtrabackup",
];

/// Words of a shell command that come before the program.
const BEFORE_PROGRAM: [&str; 7] = ["exec", "then", "else", "do", "tini", "dumb-init", "--"];

/// The command and the arguments of a container as a script.
pub fn command_line(container: &Container) -> String {
    joined(&container.command_and_args())
}

/// Joins arguments. The script after a shell's `-c` begins a new line.
pub(super) fn joined(arguments: &[&str]) -> String {
    let is_script_option = |word: &str| word.len() <= 5 && word.starts_with('-') && !word.starts_with("--") && word.contains('c');
    arguments.iter().flat_map(|&word| [word, if is_script_option(word) { "\n" } else { " " }]).collect()
}

/// The simple commands of a command line or a script, each as its program without the folder and its first argument.
pub(super) fn commands(line: &str) -> impl Iterator<Item = String> {
    let lines = line.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.flat_map(|line| line.split([';', '&', '|'])).filter_map(|command| {
        let is_before = |word: &&str| BEFORE_PROGRAM.contains(word) || word.contains('=') || word.contains("entrypoint");
        let mut words = command.split_whitespace().skip_while(is_before);
        let program = words.next()?.rsplit('/').next()?;
        Some(format!("{program} {}", words.next().unwrap_or_default()))
    })
}

/// Whether one of the [`commands`] starts one of these programs.
pub(super) fn is_one_of(command: &str, programs: &[impl AsRef<str>]) -> bool {
    let mut rests = programs.iter().filter_map(|program| command.strip_prefix(program.as_ref()));
    rests.any(|rest| rest.is_empty() || rest.starts_with(' '))
}

/// Whether a name such as `postgresql16-server` has one of these words.
pub(super) fn has_word(name: &str, words: &[impl AsRef<str>]) -> bool {
    let mut own = name.split(['-', '_', '.']).map(|word| word.trim_end_matches(|c: char| c.is_ascii_digit()));
    own.any(|own| words.iter().any(|word| word.as_ref() == own))
}

/// Whether the name of an image or a container is that of a tool for a database.
pub(super) fn names_a_tool(name: &str) -> bool {
    has_word(name, &TOOLS)
}

pub(super) fn has_port(container: &Container, port: u64) -> bool {
    container.port_numbers().any(|own| own == port)
}
