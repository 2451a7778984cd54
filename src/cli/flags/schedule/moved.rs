//! Has the backups of a database follow it to a StatefulSet with another name.

use clap::{Args as _, FromArgMatches as _};
use guardian_backup::rescheduling;

use super::ScheduleFlags;
use crate::ops::backup::schedule;
use crate::ops::exchange::{Driver, archive};
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;

/// Replaces the CronJobs after an exchange has ended, or says how to. The data is in place, so a failure is only a warning.
pub(in crate::cli) async fn follow(driver: &Driver) {
    let Driver { cluster, namespace, exchange, .. } = driver;
    let (from, to) = (exchange.side(exchange.target.other()).primary(), exchange.side(exchange.target).primary());
    if from == to || exchange.opened.is_none() {
        return;
    }
    if let Err(error) = Box::pin(reschedule(cluster, namespace, from, to)).await {
        say!("Warning: StatefulSet {to} may have no backups, because those of {from} were not moved to it: {error}");
        return;
    }
    archive::make_base(driver).await;
}

async fn reschedule(cluster: &Cluster, namespace: &str, from: &str, to: &str) -> Result<(), Failure> {
    let cron_jobs = schedule::cron_jobs(cluster, namespace, from).await?;
    if cron_jobs.is_empty() {
        return Ok(());
    }
    let flags = rescheduling::flags(&cron_jobs);
    let quoted = Vec::from_iter(flags.iter().map(|flag| format!("'{}'", flag.replace('\'', r"'\''")))).join(" ");
    let old = Vec::from_iter(cron_jobs.iter().map(|job| format!("{}/{}", job.namespace(), job.name()))).join(", ");
    let by_hand = format!(
        "Replace the manifests with the CronJobs {old} by the output of: guardian backup schedule -n {namespace} {to} {quoted}"
    );
    if cron_jobs.iter().any(rescheduling::is_managed) {
        return Err(format!("they belong to a release or to Git. {by_hand}").into());
    }
    let replace = async {
        let words = [String::new()].into_iter().chain(flags);
        let parsed =
            ScheduleFlags::from_arg_matches(&ScheduleFlags::augment_args(clap::Command::new("")).try_get_matches_from(words)?)?;
        let set = Set::open(cluster, namespace, to).await?;
        parsed.schedule(&set).await?.replace(&set, &cron_jobs).await
    };
    replace.await.map_err(|error| format!("{error}\n{by_hand}"))?;
    say!(
        "The backups go on under the name {to}, and the CronJobs {old} are deleted. `--of {namespace}/{from}` restores the earlier ones."
    );
    Ok(())
}
