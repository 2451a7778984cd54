//! The commands that a page of the documentation shows.

use std::path::{Path, PathBuf};
use std::{env, fs};

use crate::{Failure, Outcome};

/// The pages whose commands `alone::pages` runs with one Redis, in an order in which each leaves the next one what it needs.
pub const WITH_REDIS: [&str; 16] = [
    "scan",
    "output",
    "lint",
    "policy",
    "hooks",
    "snapshots",
    "guide/updates",
    "guide/failures",
    "updates",
    "roles",
    "operations",
    "guide/troubleshooting",
    "runbook",
    "metrics",
    "guide/administration",
    "administration",
];

/// The repository. Cargo sets the variable for each run, so a test program reads the checkout from which it is started.
#[must_use]
pub fn root() -> PathBuf {
    let package = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
    Path::new(&package).join("..")
}

/// The text of a file in the repository.
///
/// # Errors
/// If it cannot be read.
pub fn read(path: &str) -> Outcome<String> {
    fs::read_to_string(root().join(path)).map_err(|error| Failure::Run(format!("reading {path}"), error))
}

/// A command on a page.
#[derive(Debug)]
pub struct Step {
    /// The line after `$ `, with the lines after `> ` that continue it.
    pub command: String,
    /// The lines of output that the page shows.
    pub output: Vec<String>,
}

impl Step {
    /// Whether `printed` has the lines that the page shows, in their order. `...` stands for any text, and columns may have any width.
    #[must_use]
    pub fn matches(&self, printed: &str) -> bool {
        let mut lines = printed.lines();
        let mut shown = self.output.iter().filter(|line| !matches!(line.as_str(), "" | "..."));
        shown.all(|shown| lines.any(|line| line_matches(shown, line)))
    }
}

fn line_matches(shown: &str, line: &str) -> bool {
    let words = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
    words_match(&words(shown), &words(line))
}

fn words_match(shown: &[String], words: &[String]) -> bool {
    match (shown, words) {
        ([any, rest @ ..], _) if any == "..." => {
            words_match(rest, words) || words.split_first().is_some_and(|(_, later)| words_match(shown, later))
        }
        ([expected, rest @ ..], [word, later @ ..]) => expected == word && words_match(rest, later),
        _ => shown.is_empty() && words.is_empty(),
    }
}

/// The commands in the `console` blocks of a page.
#[must_use]
pub fn steps(page: &str) -> Vec<Step> {
    let mut all = Vec::new();
    for block in blocks(page, "```console\n") {
        let mut steps: Vec<Step> = Vec::new();
        for line in block.lines().map(str::trim_start) {
            if let Some(command) = line.strip_prefix("$ ") {
                steps.push(Step { command: command.to_owned(), output: Vec::new() });
            } else if let Some(step) = steps.last_mut() {
                match line.strip_prefix('>') {
                    Some(more) if step.output.is_empty() => step.command.extend(["\n", more]),
                    _ => step.output.push(line.to_owned()),
                }
            }
        }
        all.extend(steps);
    }
    all
}

/// What a reader types.
#[must_use]
pub fn typed(page: &str) -> Vec<String> {
    steps(page).into_iter().map(|step| step.command).collect()
}

/// The `sh` blocks of a page after a heading, up to the next one.
#[must_use]
pub fn scripts_after<'a>(page: &'a str, heading: &str) -> Vec<&'a str> {
    let section = page.split(&format!("# {heading}\n")).nth(1).and_then(|rest| rest.split("\n##").next());
    blocks(section.unwrap_or_default(), "```sh\n").collect()
}

/// The name and the text of each file that a page shows: a `yaml` block that begins with the name in a comment.
pub fn files(page: &str) -> impl Iterator<Item = (&str, &str)> {
    blocks(page, "```yaml\n# ").filter_map(|block| block.split_once('\n'))
}

fn blocks<'a>(page: &'a str, opening: &'a str) -> impl Iterator<Item = &'a str> {
    page.split(opening).skip(1).filter_map(|rest| rest.split("```").next())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Other modules of the cluster tests run the commands of these pages.
    const WITH_OWN_TESTS: [&str; 13] = [
        "guide/backups",
        "guide/databases",
        "guide/getting-started",
        "guide/kubectl",
        "guide/major-upgrades",
        "guide/write-a-policy",
        "charts",
        "drill",
        "migrate",
        "notifications",
        "point-in-time",
        "running-out",
        "volumes",
    ];

    #[test]
    fn every_page_with_commands_has_a_test_that_runs_them() -> Outcome {
        let mut untested = Vec::new();
        for folder in ["", "guide/"] {
            let entries = fs::read_dir(root().join("docs").join(folder));
            for entry in entries.map_err(|error| Failure::Run("reading docs".to_owned(), error))?.flatten() {
                let name = format!("{folder}{}", entry.file_name().display());
                let Some(page) = name.strip_suffix(".md") else { continue };
                let is_tested = WITH_REDIS.contains(&page) || WITH_OWN_TESTS.contains(&page);
                if !is_tested && !typed(&read(&format!("docs/{name}"))?).is_empty() {
                    untested.push(name);
                }
            }
        }
        assert!(untested.is_empty(), "no test runs the commands of {untested:?}");
        Ok(())
    }

    #[test]
    fn a_summary_has_only_commands_of_the_page_that_a_test_follows() -> Outcome {
        let readme = read("README.md")?;
        let guarding = readme.split("\n## ").find(|section| section.starts_with("Guard a running")).unwrap_or_default();
        let backups = read("docs/guide/backups.md")?;
        let to_a_moment = scripts_after(&backups, "Restore PostgreSQL to any moment").concat();
        let summaries = [
            (typed(guarding), "docs/guide/getting-started.md"),
            (to_a_moment.lines().map(str::to_owned).collect(), "docs/point-in-time.md"),
        ];
        for (commands, page) in summaries {
            let tested = typed(&read(page)?);
            assert!(!commands.is_empty() && commands.iter().all(|command| tested.contains(command)), "{page}: {commands:?}");
        }
        Ok(())
    }

    #[test]
    fn output_matches_only_with_the_shown_words_in_their_order() {
        let steps = steps("```console\n$ status\n...\nSET   STATE ...\ndb    Guarded\n```");
        assert!(steps[0].matches("a warning\nSET STATE READY POLICY\ndb Guarded\n"));
        for wrong in ["", "SET STATE\ndb Unguarded", "SET STATE\ndb Guarded twice", "db Guarded\nSET STATE"] {
            assert!(!steps[0].matches(wrong), "{wrong}");
        }
    }
}
