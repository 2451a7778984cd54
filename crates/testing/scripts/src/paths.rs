//! Rewrites the absolute paths in shell text, so that a script stays within its temporary folder.

/// The paths of a pod. They and everything below them move into the temporary folder.
const REDIRECTED: &[&str] = &[
    "/bitnami",
    "/conf",
    "/config",
    "/data",
    "/docker-entrypoint-initdb.d",
    "/etc",
    "/guardian",
    "/guardian-restore",
    "/opt",
    "/proc",
    "/run",
    "/sys",
    "/tmp",
    "/usr",
    "/var",
];

/// Harmless devices, and words that only look like paths. `/cut-off` is a host name in PostgreSQL's `primary_conninfo`.
/// The next four are patterns for the entries of its data directory.
/// `/p` ends a command of sed. The drills name `/api` in a request to RabbitMQ, and the last three are znodes of ZooKeeper.
const UNCHANGED: &[&str] = &[
    "/dev/fd/2",
    "/dev/null",
    "/dev/stderr",
    "/dev/stdin",
    "/dev/stdout",
    "/dev/urandom",
    "/dev/zero",
    "/cut-off",
    "/base",
    "/global",
    "/pg_*",
    "/pg_log",
    "/p",
    "/api",
    "/drill-$GUARDIAN_NUMBER",
    "/drill-$number",
    "/filler-$time-$piece",
];

/// Puts `root` before each absolute path, and has the stub `connect` choose the target of each `/dev/tcp/HOST/PORT`.
pub fn redirect(text: &str, root: &str) -> String {
    // The second kind of comment annotates the JavaScript within a script.
    let is_comment = |line: &str| ["#", "/** "].iter().any(|start| line.trim_start().starts_with(start));
    let line = |line: &str| if is_comment(line) { line.to_owned() } else { redirect_line(line, root) };
    text.split_inclusive('\n').map(line).collect()
}

fn redirect_line(line: &str, root: &str) -> String {
    let mut done = String::new();
    let mut rest = line;
    while let Some(slash) = rest.find('/') {
        let (before, from_slash) = rest.split_at(slash);
        done.push_str(before);
        let length = from_slash.find(|c: char| c.is_whitespace() || "\"'`);|&<>,".contains(c)).unwrap_or(from_slash.len());
        let (word, after_word) = from_slash.split_at(length);
        if begins_a_word(&done) && looks_like_a_path(word) {
            if let Some(address) = word.strip_prefix("/dev/tcp/") {
                done.push_str(&format!("$(connect {address})"));
                rest = after_word;
                continue;
            }
            if is_below(word, REDIRECTED) && !word.contains("/..") {
                done.push_str(root);
            } else if !is_below(word, UNCHANGED) || word.contains("/..") {
                panic!(
                    "the harness does not know the absolute path {word}: add it to crates/testing/scripts/src/paths.rs\n{line}"
                );
            }
        }
        done.push('/');
        rest = from_slash.split_at(1).1;
    }
    done + rest
}

/// Says whether a word begins after this text. A quotation mark counts only if it opens the word, unlike in `"$data"/mysql`.
fn begins_a_word(before: &str) -> bool {
    let before = before.trim_end_matches(['"', '\'']);
    let is_separator = |c: char| c.is_whitespace() || "=:(<>;|,`".contains(c);
    let last_word = before.rsplit(is_separator).next().unwrap_or_default();
    // The word may also be the default of a variable, as in `${DATA:-/data}`, or the value of an option, as in `-D/data`.
    last_word.is_empty() || before.ends_with(":-") || (last_word.len() == 2 && last_word.starts_with('-'))
}

/// Tells a path from a division, a URL, and a regular expression such as `/^db/`.
fn looks_like_a_path(word: &str) -> bool {
    word.chars().nth(1).is_some_and(|c| c.is_ascii_alphabetic() || "$*._".contains(c))
}

fn is_below(word: &str, folders: &[&str]) -> bool {
    folders
        .iter()
        .filter_map(|folder| word.strip_prefix(folder))
        .any(|rest| rest.is_empty() || rest.starts_with(['/', '}', ':', '%']))
}
