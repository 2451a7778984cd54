//! `guardian restore dump`: loads a dump into a database, or into a copy beside it.

pub(super) mod set_aside;

use std::cell::RefCell;

use clap::builder::NonEmptyStringValueParser;
use guardian_backup::jobs::{self, Worker};
use guardian_backup::rights::Rights;
use guardian_ledger::exclusion::Operation;

use crate::cli::flags::job::AsRestoreJob;
use crate::cli::flags::target::{self, Target, WithoutVolumes, new_name};
use crate::cli::output::confirm::confirm;
use crate::ops::backup::beside::{self, EmptyCopy};
use crate::ops::backup::restore::{Chosen, Request, Scope};
use crate::ops::backup::{remote, schedule};
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;

/// Load a dump into an empty database, in place of its data, or into a copy beside it
///
/// First install the StatefulSet and its policy as usual. The command waits until the database runs, streams the backup from restic into the policy's task
/// `load`, runs the task `verify`, and compares the result with the backup's inventory. `load` refuses a database that has data, unless you add --replace.
/// If the server cannot start or cannot be dumped, use --set-aside.
/// You need the permissions of `guardian run`, and either restic with its usual variables, such as RESTIC_REPOSITORY, or --secret.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("replacing").multiple(true), after_help = "Examples:
  guardian restore dump -n shop postgres --backup latest --secret backups/restic
  guardian restore dump -n shop postgres --backup 4f1c9a2e --to earlier
  guardian restore dump -n shop postgres --backup 4f1c9a2e --database orders --replace
  guardian restore dump -n shop mariadb --backup latest --set-aside
  guardian restore dump -n staging postgres --backup 4f1c9a2e --of shop/postgres")]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    pub(super) target: Target,
    /// The backup to load: `latest`, or an ID that `guardian backup list` shows
    #[arg(long, value_name = "ID")]
    pub(super) backup: String,
    /// The StatefulSet of which the backup was made (default: this one)
    #[arg(long, value_name = "NAMESPACE/SET")]
    pub(super) of: Option<String>,
    /// Restore only this database of the server. The others may have data, and stay as they are
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(super) database: Option<String>,
    /// Delete the present data, after a dump of it is stored. Shows what will go, and asks
    #[arg(long, conflicts_with = "to", group = "replacing")]
    pub(super) replace: bool,
    #[command(flatten)]
    pub(super) aside: set_aside::Flags,
    /// Replace without asking
    #[arg(long, requires = "replacing")]
    pub(super) yes: bool,
    /// Leave the database alone, and load the dump into an isolated copy in the new namespace NAMESPACE-NAME
    #[arg(long, value_name = "NAME", value_parser = new_name)]
    pub(super) to: Option<String>,
    /// Start the copy even if it can reach the original, as in a cluster that does not enforce NetworkPolicies
    #[arg(long, requires = "to")]
    pub(super) skip_isolation_test: bool,
    #[command(flatten)]
    pub(super) without: WithoutVolumes,
    /// The StorageClass of the copy's volumes (default: that of the original)
    #[arg(long, value_name = "CLASS", requires = "to")]
    pub(super) storage_class: Option<String>,
    /// The UID of the copy that --to has created, for its Job
    #[arg(long, hide = true)]
    pub(super) into_copy: Option<String>,
    /// Only show what --replace would delete, for the Job that precedes the question
    #[arg(long, hide = true, requires = "replace", conflicts_with_all = ["yes", "secret", "into_copy"])]
    pub(super) preview: bool,
    #[command(flatten)]
    pub(super) job: AsRestoreJob,
}

impl Args {
    pub(super) fn run(&self, connection: &Connection) -> Result<(), Failure> {
        if self.to.is_some() && self.job.print_job {
            return Err(Failure::usage("--print-job cannot be used with --to, because the command itself creates the copy"));
        }
        if self.to.is_none() && !self.aside.set_aside && !self.without.volumes.is_empty() {
            return Err(Failure::usage("--without-volume needs --to or --set-aside"));
        }
        self.target.open(connection, async |set| {
            if self.aside.set_aside {
                Box::pin(set_aside::run(self, set.clone())).await?;
                self.warn_if_unscheduled(&set).await;
                return Ok(());
            }
            let scope = Scope { database: self.database.clone(), replaces: self.replace };
            let is_into_copy = self.into_copy.as_deref() == Some(set.uid());
            let request = Request { id: self.backup.clone(), of: self.of.clone(), scope, is_into_copy };
            let runner = Runner::of(set).await?;
            match &self.to {
                Some(name) => Box::pin(self.open_beside(&runner, request, name)).await,
                None => {
                    Box::pin(self.restore(&runner, &request)).await?;
                    self.warn_if_unscheduled(&runner.set).await;
                    Ok(())
                }
            }
        })
    }

    /// The loss of a namespace ends its backups, although their CronJobs remain. With `--secret`, the Job's log has this warning.
    async fn warn_if_unscheduled(&self, set: &Set) {
        let has_restored_it = self.job.flags.secret.is_none() && self.into_copy.is_none() && !self.preview;
        if has_restored_it && schedule::announcements(set).await.is_ok_and(|found| found.is_empty()) {
            say!(
                "Warning: StatefulSet {} has no schedule of backups. If it had one before its namespace was lost, apply those manifests \
                 again, or repeat `guardian guard` with --backup-secret.",
                set.name()
            );
        }
    }

    async fn open_beside(&self, original: &Runner, request: Request, name: &str) -> Result<(), Failure> {
        let request = beside::request(original, request)?;
        if self.job.flags.secret.is_none() {
            request.choose(original).await?;
        }
        let copy = EmptyCopy {
            name,
            storage_class: self.storage_class.as_deref(),
            without_volumes: &self.without.volumes,
            tests_isolation: !self.skip_isolation_test,
        };
        let result = copy.fill(original, async |copy| Box::pin(self.restore(copy, &request)).await).await?;
        anstream::println!("{result}");
        Ok(())
    }

    async fn restore(&self, runner: &Runner, request: &Request) -> Result<(), Failure> {
        let set = &runner.set;
        if !self.job.print_job {
            set.look_ahead(Operation::Load).await.map_err(|why| format!("nothing was restored, because {why}"))?;
        }
        let about = format!("{}-{}", set.namespace, set.name());
        let replaces_data = self.replace && !request.is_into_copy;
        let Some(worker) = self.job.flags.worker(&set.cluster, [&about, "restore"], arguments(set, request)).await? else {
            let chosen = request.choose(runner).await?;
            if replaces_data {
                show_replacement(request, runner, Some(&chosen)).await?;
                if self.preview {
                    return Ok(());
                }
                self.confirm_replacement(set)?;
            }
            anstream::println!("{}", printable(&request.restore(runner, chosen).await?));
            return Ok(());
        };
        let rights = Rights::of_backup(remote::original(set));
        // With --yes, the Job's log shows what goes.
        if !replaces_data || self.yes {
            return self.job.run(&set.cluster, &worker, &rights).await;
        }
        let preview = if self.job.print_job { None } else { preview_in_job(set, &about, &worker, &rights).await };
        let Some(shown) = preview else {
            show_replacement(request, runner, None).await?;
            self.confirm_replacement(set)?;
            return self.job.run(&set.cluster, &worker, &rights).await;
        };
        self.confirm_replacement(set)?;
        // The Job lists the data again, and only what has changed since the preview is news.
        let print_if_new = |line: &str| {
            if !shown.iter().any(|earlier| earlier == line) {
                anstream::println!("{line}");
            }
        };
        remote::run(&set.cluster, &worker, &rights, print_if_new).await
    }

    fn confirm_replacement(&self, set: &Set) -> Result<(), Failure> {
        if self.yes {
            return Ok(());
        }
        confirm(&set.cluster, "--replace deletes data", &[], "Stop the application now, because writes after that dump are lost.")
    }
}

/// Lists the data that will go. `chosen` is `None` if this process cannot read the repository.
async fn show_replacement(request: &Request, runner: &Runner, chosen: Option<&Chosen>) -> Result<(), Failure> {
    let replaced = request.replaced(runner).await?;
    let backup = chosen.map_or_else(|| format!("the backup {}", request.id), |chosen| chosen.backup.to_string());
    say!("This data of {} will be replaced by {backup}:", runner.set.full_name());
    replaced.lines.iter().for_each(|line| say!("  {line}"));
    say!("It is not kept on the volumes, and `restore undo` does not return to it. A dump of it is stored first.");
    let Some(chosen) = chosen else {
        say!("Warning: it was not checked whether the backup has each of these databases.");
        return Ok(());
    };
    for name in chosen.missing_databases(&replaced).await? {
        say!(
            "Warning: the backup lacks the database {}, so the restore drops it. To keep it, restore the others with --database.",
            printable(&name)
        );
    }
    Ok(())
}

/// Has a Job show what the restore would replace, because only a Job can read the repository. Returns its lines, if that has worked.
async fn preview_in_job(set: &Set, about: &str, restore: &Worker, rights: &Rights) -> Option<Vec<String>> {
    let mut worker = Worker { name: jobs::name(about, "preview"), ..restore.clone() };
    worker.arguments.retain(|argument| argument != "--yes");
    worker.arguments.push("--preview".to_owned());
    let shown = RefCell::new(Vec::new());
    let show = |line: &str| {
        say!("{line}");
        shown.borrow_mut().push(line.to_owned());
    };
    remote::run(&set.cluster, &worker, rights, show).await.inspect_err(|error| say!("Warning: {error}")).ok()?;
    Some(shown.into_inner())
}

/// The arguments with which a Job runs a restore. It cannot ask for confirmation.
fn arguments(set: &Set, request: &Request) -> Vec<String> {
    let Request { id, of, scope, is_into_copy } = request;
    let command = ["restore", "dump"].into_iter().map(str::to_owned);
    let copy = is_into_copy.then(|| set.uid());
    let values =
        [("backup", Some(id.as_str())), ("of", of.as_deref()), ("database", scope.database.as_deref()), ("into-copy", copy)];
    let flags = values.into_iter().filter_map(|(flag, value)| Some(format!("--{flag}={}", value?)));
    let replace = ["--replace", "--yes"].into_iter().filter(|_| scope.replaces).map(str::to_owned);
    command.chain(target::arguments(set)).chain(flags).chain(replace).collect()
}
