//! Rehearses a migration: starts the new image or chart as an isolated copy, loads a dump of the running database, and compares the
//! two. The original is only read, and need not be guarded. The real migration is an [exchange](super) that follows a rehearsal.
//!
//! | module | what |
//! |---|---|
//! | `plan` | the old database, the new one, and the objects of the copy |
//! | `start` | the wait for the copy's server |
//! | `rehearsal` | the dump, the load and the comparison |
//! | `prepare` | what is checked before the real migration |
//! | `fill` | its hidden servers, which dump and load |

mod fill;
mod plan;
mod prepare;
mod rehearsal;
mod start;

use std::time::Duration;

use guardian_admission::guard_status;
use guardian_backup::exchange::VolumeChoices;
use guardian_backup::exchange::migration::Report;
use plan::Plan;
pub(crate) use prepare::Prepared;

use super::database::Database;
use super::{Driver, begin};
use crate::plumbing::failure::Failure;
use crate::plumbing::isolation;
use crate::plumbing::manifests::Document;
use crate::plumbing::sandbox::{Sandbox, Usage};
use crate::plumbing::set::Set;
use crate::plumbing::signals::Signals;

/// Where the data is to go.
pub(crate) enum Change<'a> {
    /// Into the same StatefulSet with another image.
    Image(&'a str),
    /// Into a StatefulSet of a rendered release, which is named if several could take it.
    Release(Vec<Document>, Option<&'a str>),
}

/// The user's choices. The flags of `guardian migrate` describe them.
pub(crate) struct Migration<'a> {
    pub(crate) change: Change<'a>,
    pub(crate) storage_class: Option<&'a str>,
    pub(crate) volumes: VolumeChoices<'a>,
    pub(crate) accepted_changes: &'a [String],
    pub(crate) tests_isolation: bool,
    pub(crate) timeout: Duration,
    pub(crate) keeps_namespace: bool,
    pub(crate) executes: bool,
}

/// How a rehearsal has ended.
pub(crate) enum Ended {
    /// With the name of the new StatefulSet, and the real migration if it is to follow.
    Reported(String, Box<Report>, Option<Box<Prepared>>),
    /// With the number of the signal.
    Interrupted(u8),
}

impl Migration<'_> {
    pub(crate) async fn rehearse(&self, set: Set) -> Result<Ended, Failure> {
        if self.executes {
            begin::look_ahead(&set).await?;
        }
        let (cluster, namespace) = (set.cluster.clone(), Usage::REHEARSAL.new_namespace());
        let plan = Plan::of(set, self, &namespace).await?;
        let prepared = if self.executes { Some(Box::new(Box::pin(Prepared::of(&plan, self)).await?)) } else { None };
        // A signal during the creation of the namespace is noticed after it, so that the namespace is deleted.
        let mut signals = Signals::new()?;
        let sandbox = Sandbox::create(cluster, &namespace, Usage::REHEARSAL, plan.policy.prepares_data()).await?;
        let rehearse = async {
            let new = self.install(&sandbox, &plan).await?;
            let mut report = rehearsal::run(&plan.old, &new, self).await?;
            report.differences.splice(..0, plan.remarks.clone());
            if self.executes && report.obstacles.is_empty() {
                start::pull_images(&plan.old, &new, self.timeout).await;
            }
            Ok(Ended::Reported(plan.set.clone(), Box::new(report), prepared))
        };
        let ended = tokio::select! {
            ended = Box::pin(rehearse) => ended,
            number = signals.recv() => Ok(Ended::Interrupted(number)),
        };
        if self.keeps_namespace {
            sandbox.keep().await;
        } else if let Err(error) = sandbox.remove().await {
            say!("Warning: the copy may still have your data: {error}");
        }
        ended
    }

    async fn install(&self, sandbox: &Sandbox, plan: &Plan) -> Result<Database, Failure> {
        let Sandbox { cluster, namespace, .. } = sandbox;
        cluster.create(namespace, &plan.network_policy).await?;
        if self.tests_isolation {
            isolation::require_isolated(sandbox).await?;
        }
        if plan.policy.prepares_data() {
            sandbox.admit_guardian().await?;
        }
        sandbox.create_copy(&plan.objects).await?;
        let set = Set::open(cluster, namespace, &plan.set).await?;
        if plan.policy.prepares_data() && guard_status::record(&set.object).is_none() {
            return Err(format!("the webhook has not guarded the copy in {namespace}: `guardian check` says why").into());
        }
        Ok(Database::for_migration(set, plan.policy.clone()))
    }
}

/// Carries a prepared migration out, continues it, or undoes it. Returns a sentence about the result.
pub(crate) async fn resume(driver: &mut Driver) -> Result<String, Failure> {
    driver.run(&fill::Dumping).await
}
