//! `guardian restore dump --set-aside`: restores a database whose server cannot start, or cannot be dumped.

use guardian_backup::exchange::VolumeChoices;
use guardian_backup::rights::Rights;

use super::Args;
use crate::cli::flags::target;
use crate::cli::output::confirm::confirm;
use crate::ops::backup::remote;
use crate::ops::exchange::begin;
use crate::ops::exchange::dump::{self, Plan, Request};
use crate::plumbing::failure::Failure;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;

#[derive(Debug, Default, clap::Args)]
#[group(skip)]
pub(in crate::cli::restore) struct Flags {
    /// Stop the database, keep its files on their volumes, and load the dump into new ones. The server need not run. Shows the plan, and asks
    #[arg(long, conflicts_with_all = ["to", "database"], group = "replacing")]
    pub(super) set_aside: bool,
    /// Set the files aside although a member still runs, which has newer data than the dump
    #[arg(long, alias = "accept-loss", requires = "set_aside")]
    accept_data_loss: bool,
    /// A further volume of the pods whose files are all the database's, such as one for its logs
    #[arg(long = "data-volume", value_name = "NAME", requires = "set_aside")]
    data_volumes: Vec<String>,
}

pub(super) async fn run(args: &Args, set: Set) -> Result<(), Failure> {
    let about = format!("{}-{}", set.namespace, set.name());
    if let Some(worker) = args.job.flags.worker(&set.cluster, [&about, "restore"], job_arguments(args, &set)).await? {
        // The Job's log has the details, which only it can find out.
        ask(args, &set, &[format!("All pods of {} stop, and lose every write after the backup.", set.full_name())])?;
        return args.job.run(&set.cluster, &worker, &Rights::of_replacement(remote::original(&set))).await;
    }
    let request = Request {
        backup: &args.backup,
        of: args.of.as_deref(),
        volumes: VolumeChoices { data: &args.aside.data_volumes, without: &args.without.volumes },
        accepts_loss: args.aside.accept_data_loss,
    };
    let result = match Box::pin(dump::repeat(&set, &request)).await? {
        Some(result) => result,
        None => {
            begin::look_ahead(&set).await?;
            begin::require_guarded(&set.object, &set.namespace)?;
            let runner = Runner::of(set).await?;
            let plan = Box::pin(Plan::of(&runner, &request)).await?;
            ask(args, &runner.set, &plan.description)?;
            Box::pin(plan.run()).await?
        }
    };
    anstream::println!("{result}");
    Ok(())
}

fn ask(args: &Args, set: &Set, plan: &[String]) -> Result<(), Failure> {
    plan.iter().for_each(|line| say!("{line}"));
    say!("The present files are kept on the volumes, until `guardian restore discard`.");
    if args.yes {
        return Ok(());
    }
    confirm(&set.cluster, "--set-aside stops the database", &[], "The database is down until the restore has ended.")
}

/// The arguments with which a Job runs the restore. It cannot ask for confirmation.
fn job_arguments(args: &Args, set: &Set) -> Vec<String> {
    let mut words = Vec::from(["restore", "dump", "--set-aside", "--yes"].map(str::to_owned));
    words.extend(target::arguments(set));
    words.push(format!("--backup={}", args.backup));
    words.extend(args.of.iter().map(|of| format!("--of={of}")));
    words.extend(args.aside.accept_data_loss.then(|| "--accept-data-loss".to_owned()));
    words.extend(args.aside.data_volumes.iter().map(|volume| format!("--data-volume={volume}")));
    words.extend(args.without.volumes.iter().map(|volume| format!("--without-volume={volume}")));
    words
}
