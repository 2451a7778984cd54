//! The commands of a job that can store data. A comment, a message, or a dump of the schema names a dump tool, too.

/// The tools that write their dump to standard output unless they are given a file, and the options with which that dump has no rows.
const DUMPS: [(&[&str], &[&str]); 2] = [
    (
        &["pg_dump", "pg_dumpall"],
        &["--schema-only", "--globals-only", "--roles-only", "--no-data", "-s", "-g", "-r", "--version"],
    ),
    (&["mysqldump", "mariadb-dump"], &["--no-data", "-d", "--version"]),
];
const TO_FILE: [&str; 5] = ["-f", "--file", "-r", "--result-file", "--tab"];
const MESSAGES: [&str; 2] = ["echo", "printf"];

/// The pipelines of a script, without those that store nothing.
pub(super) fn effective_commands(script: &str) -> Vec<String> {
    let script = script.replace("\\\n", " ");
    let lines = script.lines().map(str::trim).filter(|line| !line.starts_with('#'));
    let lines = lines.filter_map(|line| line.split(" # ").next());
    let commands = lines.flat_map(|line| line.split(';')).flat_map(|list| list.split("&&")).flat_map(|list| list.split("||"));
    commands.filter(|command| !is_message(command) && !is_empty_dump(command)).map(str::to_owned).collect()
}

/// What goes into a pipe or a file may be run later.
fn is_message(command: &str) -> bool {
    let is_passed_on = command.replace(">&2", "").contains(['|', '>', '`']) || command.contains("$(");
    command.split_whitespace().next().is_some_and(|program| MESSAGES.contains(&program)) && !is_passed_on
}

fn is_empty_dump(command: &str) -> bool {
    DUMPS.iter().any(|(tools, without_rows)| {
        let is_tool = |word: &&str| word.rsplit('/').next().is_some_and(|program| tools.contains(&program));
        let words = command.split_whitespace().map(|word| word.trim_matches(['"', '\''])).skip_while(|word| !is_tool(word));
        let words: Vec<&str> = words.skip(1).take_while(|word| !word.starts_with('|')).collect();
        let has_file = words.iter().any(|word| TO_FILE.iter().any(|option| word.starts_with(option)));
        let is_dropped = words.contains(&">/dev/null") || words.windows(2).any(|pair| pair == [">", "/dev/null"]);
        words.iter().any(|word| without_rows.contains(word)) || is_dropped && !has_file
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dump_tool_counts_only_where_it_stores_rows() {
        for (script, counts) in [
            ("pg_dump -h db shop > /out/shop.sql", true),
            ("echo starting pg_dump; /usr/bin/pg_dump -d shop \\\n  -f /out/shop > /dev/null", true),
            ("pg_dumpall --globals-only > /out/roles && pg_dump shop 2> /dev/null | curl -s -T - store", true),
            ("echo 'pg_dump shop' | kubectl exec -i db-0 -- sh > /out/shop", true),
            ("mysqldump --all-databases -r /out/all", true),
            ("# pg_dump shop\npsql -c vacuum # no pg_dump", false),
            ("echo TODO pg_dump >&2; psql -c vacuum", false),
            ("pg_dump \\\n  --schema-only shop | gzip > /out/shop", false),
            ("kubectl exec db-0 -- pg_dumpall -g", false),
            ("mysqldump --no-data shop > /out/shop", false),
            ("pg_dump shop > /dev/null", false),
        ] {
            assert_eq!(effective_commands(script).iter().any(|command| command.contains("dump ")), counts, "{script}");
        }
    }
}
