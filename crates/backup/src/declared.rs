//! What the scheduler keeps in the namespace of a repository for the backups that a policy declares.
//!
//! The plan comes from a ledger, which a team can write. So each of its values reaches a Job only as the value of one flag, and the
//! database is always that of the ledger's own name.

mod runs;
#[cfg(test)]
mod tests;

use std::time::Duration;

use guardian_ledger::announcement::Announcement;
use guardian_ledger::backup_steps::BASE;
use guardian_ledger::{DeclaredBackups, State};
use guardian_objects::{entries, names, sha256};
use k8s_openapi::api::batch::v1::{CronJob, Job};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
pub use runs::{Next, Run, UNLESS_EMPTY, has_failed, is_finished};

use crate::definition::Definition;
use crate::jobs::{Worker, daily_within};
use crate::loss::SHRINK_LIMIT;
use crate::rights::Original;
use crate::timetable::{self, Archiving, Entry, ProofOptions, Timetable, USUAL_HOURS, Work};

/// The annotation of a Job that has to record its result in the ledger. Its value is what the Job does.
pub const WORK: &str = "stateful-guardian.io/work";
/// The most characters before the last part of a CronJob's name, which has at most 52.
const LONGEST_STEM: usize = 44;
/// What the Job does that restores an empty database.
pub const RESTORE: &str = "restore";
/// The schedule of a CronJob that is only a template for Jobs.
const NEVER: &str = "0 0 31 2 *";
/// The tasks of a restore have their own timeouts.
const RESTORE_DEADLINE: Duration = Duration::from_hours(30 * 24);

/// A repository in this installation.
#[derive(Clone, Copy, Debug)]
pub struct Site<'a> {
    /// Its definition.
    pub definition: &'a Definition,
    /// What tells this cluster from others.
    pub cluster: &'a str,
    /// The guardian's image.
    pub image: &'a str,
}

/// A database whose policy declares backups.
#[derive(Clone, Copy, Debug)]
pub struct Database<'a> {
    /// Its StatefulSet.
    pub original: Original<'a>,
    /// Its ledger.
    pub state: &'a State,
    /// What that declares.
    pub declared: &'a DeclaredBackups,
    /// Its repository.
    pub site: Site<'a>,
}

impl Site<'_> {
    fn worker(&self, name: &str, arguments: Vec<String>) -> Worker {
        self.definition.worker(self.cluster, self.image, name, arguments)
    }

    /// The suspended CronJob from which an administrator starts the Job that creates the repository.
    #[must_use]
    pub fn init_template(&self) -> CronJob {
        let name = &self.definition.name;
        let worker = self.worker(&format!("{name}-init"), ["backup", "init"].map(str::to_owned).into());
        template(&worker, name, Duration::from_mins(10))
    }

    /// The NetworkPolicy of all its Jobs, if the definition asks for one.
    #[must_use]
    pub fn network_policy(&self) -> Option<guardian_objects::NetworkPolicy> {
        self.worker(&format!("{}-scheduled-jobs", self.definition.name), Vec::new()).network_policy()
    }
}

impl Database<'_> {
    /// `NAMESPACE/SET`.
    #[must_use]
    pub fn full_name(&self) -> String {
        format!("{}/{}", self.original.namespace, self.original.set)
    }

    /// The name of one of its CronJobs. The name of a namespace has no dot, so `shop/eu-db` and `shop-eu/db` get different ones.
    #[must_use]
    pub fn name(&self, work: &str) -> String {
        let stem = format!("{}.{}", self.original.namespace, self.original.set);
        if stem.len() <= LONGEST_STEM {
            return format!("{stem}.{work}");
        }
        let digest = sha256::digits([&stem], 8);
        let beginning = stem.get(..LONGEST_STEM - digest.len() - 1).unwrap_or_default().trim_end_matches(['.', '-']);
        format!("{beginning}.{digest}.{work}")
    }

    fn entries(&self) -> Vec<Entry> {
        let plan = &self.declared.plan;
        let settings = &self.site.definition.settings;
        let proof = ProofOptions {
            keep: plan.keep.at_least(settings.keep_at_least),
            point_in_time: plan.point_in_time.map(|days| days.max(settings.keep_at_least.days.unwrap_or_default())),
            tests_isolation: !settings.proofs.skip_isolation_test,
            shares_namespace: true,
            storage_class: settings.proofs.storage_class.clone(),
            without_volumes: plan.without_volumes.clone(),
            ..ProofOptions::default()
        };
        let [usual_backup, usual_proof] = USUAL_HOURS.map(|hour| daily_within(hour, &self.full_name()));
        let timetable = Timetable {
            original: self.original,
            backup_at: Some(plan.schedule.clone().unwrap_or(usual_backup)),
            prove_at: (!plan.skips_proofs).then(|| plan.proof_schedule.clone().unwrap_or(usual_proof)),
            time_zone: &plan.time_zone,
            timeout: Duration::from_secs(plan.timeout_seconds),
            shrink_limit: plan.shrink_limit.unwrap_or(SHRINK_LIMIT),
            rate_limit: plan.rate_limit,
            cluster_name: Some(settings.source.clone()),
            proof: &proof,
            archiving: Archiving::default(),
            image: self.site.image,
        };
        timetable.entries()
    }

    /// Tells the controller when the CronJobs are due.
    #[must_use]
    pub fn announcement(&self) -> Announcement {
        let announcement = timetable::announcement(&self.entries(), &self.declared.plan.time_zone);
        let source = Some(self.site.definition.settings.source.clone());
        Announcement { repository: Some(self.declared.plan.repository.clone()), source, ..announcement }
    }

    /// Whether it has started, so that a backup would find a server.
    fn has_started(&self) -> bool {
        !self.state.answered.is_empty() && self.state.content.empty.is_none() && self.state.open_exchange().is_none()
    }

    /// Its CronJobs. One that could only fail so far is left out, unless `exists` knows its name.
    #[must_use]
    pub fn cron_jobs(&self, exists: impl Fn(&str) -> bool) -> Vec<CronJob> {
        let has_base = self.state.restorable.is_some() || self.state.backups.contains_key(BASE);
        let can_succeed = |work| self.has_started() && (work != Work::Log || has_base);
        let entries = self.entries().into_iter().filter(|entry| can_succeed(entry.work) || exists(&self.name(entry.work.name())));
        let restore = template(&self.restore_worker(RESTORE, None), &self.full_name(), RESTORE_DEADLINE);
        entries.map(|entry| self.cron_job(&entry)).chain([restore]).collect()
    }

    fn cron_job(&self, entry: &Entry) -> CronJob {
        let worker =
            Worker { switches: entry.switches, ..self.site.worker(&self.name(entry.work.name()), entry.arguments.clone()) };
        let mut cron_job = worker.cron_job(&entry.cron, &self.declared.plan.time_zone, entry.work.retries(), entry.deadline);
        mark(&mut cron_job.metadata, &self.full_name());
        if let Some(spec) = &mut cron_job.spec {
            self.mark_job(spec.job_template.metadata.get_or_insert_default(), entry.work.name());
        }
        cron_job
    }

    fn restore_worker(&self, work: &str, flag: Option<&str>) -> Worker {
        let plan = &self.declared.plan;
        let mut arguments = [vec![RESTORE.to_owned(), "job".to_owned()], self.original.arguments()].concat();
        arguments.extend(plan.data_volumes.iter().map(|name| format!("--data-volume={name}")));
        arguments.extend(plan.without_volumes.iter().map(|name| format!("--without-volume={name}")));
        arguments.extend(flag.map(str::to_owned));
        self.site.worker(&self.name(work), arguments)
    }

    fn mark_job(&self, job: &mut ObjectMeta, work: &str) {
        mark(job, &self.full_name());
        job.annotations.get_or_insert_default().insert(WORK.to_owned(), work.to_owned());
    }
}

/// A CronJob that never runs by itself.
fn template(worker: &Worker, owner: &str, deadline: Duration) -> CronJob {
    let mut cron_job = worker.cron_job(NEVER, "UTC", 0, deadline);
    mark(&mut cron_job.metadata, owner);
    if let Some(spec) = &mut cron_job.spec {
        spec.suspend = Some(true);
    }
    cron_job
}

/// Marks an object as the scheduler's, for this database or repository.
fn mark(metadata: &mut ObjectMeta, owner: &str) {
    metadata.labels.get_or_insert_default().extend(entries([(names::SCHEDULED, "true")]));
    metadata.annotations.get_or_insert_default().extend(entries([(names::SCHEDULED_FOR, owner)]));
}

/// The database or the repository for which the scheduler has made an object.
#[must_use]
pub fn owner(metadata: &ObjectMeta) -> Option<&str> {
    metadata.annotations.as_ref()?.get(names::SCHEDULED_FOR).map(String::as_str)
}

/// `NAMESPACE/NAME` of the repository that a CronJob uses.
#[must_use]
pub fn repository_of(cron_job: &CronJob) -> Option<String> {
    let pod = cron_job.spec.as_ref()?.job_template.spec.as_ref()?.template.spec.as_ref()?;
    Some(format!("{}/{}", cron_job.metadata.namespace.as_ref()?, pod.service_account_name.as_ref()?))
}

/// Why a CronJob does not run, as a sentence.
#[must_use]
pub fn suspension(stored: &CronJob) -> Option<String> {
    stored.spec.as_ref().filter(|spec| spec.suspend == Some(true) && spec.schedule != NEVER)?;
    Some(format!("somebody has suspended the CronJob {}/{}", stored.metadata.namespace.as_ref()?, stored.metadata.name.as_ref()?))
}

/// The Job that lets the servers recycle their write-ahead log again, if this CronJob has stored it.
#[must_use]
pub fn last_job_of(cron_job: &CronJob) -> Option<Job> {
    let name = cron_job.metadata.name.as_ref().filter(|name| name.ends_with(".log"))?;
    let mut spec = cron_job.spec.as_ref()?.job_template.spec.clone()?;
    let arguments = spec.template.spec.as_mut()?.containers.first_mut()?.args.as_mut()?;
    arguments.retain(|word| !["--expect-", "--timeout=", "--for="].iter().any(|flag| word.starts_with(flag)));
    "release-log".clone_into(arguments.get_mut(1)?);
    spec.backoff_limit = Some(3);
    spec.ttl_seconds_after_finished = Some(600);
    let metadata = ObjectMeta {
        namespace: cron_job.metadata.namespace.clone(),
        generate_name: Some(format!("{name}-end-")),
        ..ObjectMeta::default()
    };
    Some(Job { metadata, spec: Some(spec), status: None })
}
