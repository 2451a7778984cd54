//! Runs the commands of a page as its reader does, and compares their output with the page.

use std::fs;
use std::time::Duration;

use guardian_e2e::page::{Step, files, read, steps};
use guardian_e2e::{Failure, Namespace, Outcome, eventually, shell_within};
use tempfile::TempDir;

const COMMAND_TIME: Duration = Duration::from_secs(500);

/// A working directory, and a namespace that stands for `shop`.
pub(crate) struct Reader<'a> {
    pub(crate) ns: &'a Namespace,
    directory: TempDir,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(ns: &'a Namespace) -> Outcome<Self> {
        Ok(Self { ns, directory: TempDir::new().map_err(|error| Failure::Run("a directory".to_owned(), error))? })
    }

    pub(crate) fn save(&self, name: &str, text: &str) -> Outcome {
        fs::write(self.directory.path().join(name), text).map_err(|error| Failure::Run(format!("writing {name}"), error))
    }

    pub(crate) fn save_files(&self, page: &str) -> Outcome {
        files(page).try_for_each(|(name, text)| self.save(name, text))
    }

    pub(crate) async fn follow(&self, name: &str) -> Outcome {
        let page = read(&format!("docs/{name}"))?;
        self.save_files(&page)?;
        self.follow_text(&page).await
    }

    pub(crate) async fn follow_text(&self, text: &str) -> Outcome {
        let mut exports = String::new();
        for mut step in steps(text) {
            if step.command.starts_with("export ") {
                exports.extend([&step.command, "\n"]);
            }
            step.command.insert_str(0, &exports);
            // A reader is slower than the cluster, so commands that only look may be repeated.
            if ["guardian status ", "guardian history ", " get ", "--dry-run=server"]
                .iter()
                .any(|words| step.command.contains(words))
            {
                eventually(&step.command, async || self.take(&step).await).await?;
            } else {
                self.take(&step).await?;
            }
        }
        Ok(())
    }

    pub(crate) async fn run(&self, command: &str) -> Outcome {
        self.take(&Step { command: command.to_owned(), output: Vec::new() }).await
    }

    async fn take(&self, step: &Step) -> Outcome {
        let name = &self.ns.name;
        let command = step.command.replace("-n shop", &format!("-n {name}")).replace("enable shop", &format!("enable {name}"));
        // The test cluster does not enforce NetworkPolicies.
        let command = command.replace("guardian migrate -n", "guardian migrate --skip-isolation-test -n");
        let command = command.replace("guardian drill -", "guardian drill --skip-isolation-test -");
        let done = shell_within(self.directory.path(), &format!("set -eo pipefail\n{command}"), COMMAND_TIME).await?;
        let printed = format!("{}\n{}", done.stdout, done.stderr).replace(name, "shop");
        let shows_failure = |line: &String| line.to_lowercase().starts_with("error") || line.starts_with("command terminated");
        let should_succeed = !step.output.iter().any(shows_failure);
        if (done.code == Some(0)) == should_succeed && step.matches(&printed) {
            return Ok(());
        }
        Err(Failure::Unexpected(format!("{step:?} exited with {:?}, and printed:\n{printed}", done.code)))
    }
}
