//! Installs a copy of a StatefulSet in a new namespace, writes to it, and causes one incident after the other. [`guardian_advice::drill`]
//! judges the result.
//!
//! | module | what |
//! |---|---|
//! | `original`, `copy`, `commands` | the manifests, what the drill adds to their [isolated copy](guardian_backup::copy), and the policy's commands as files and as a client |
//! | `writers` | the Service through which the clients write |
//! | `sandbox` | what the drill does in its [namespace](crate::plumbing::sandbox), through which every change goes |
//! | `point_in_time` | the archive from which the copy is restored to a moment |
//! | `trial`, `cause`, `members` | one incident from its beginning to its row, how it is caused, and when it is over |

mod cause;
mod commands;
mod copy;
mod members;
mod original;
mod point_in_time;
mod sandbox;
mod trial;
mod writers;

use std::time::Duration;

use copy::{Changes, Copy};
use fastrand::Rng;
use guardian_advice::drill::incident::{Fault, Incident};
use guardian_advice::drill::report::{Report, Row};
use guardian_backup::copy::ClusterInfo;
use guardian_backup::postgres;
pub(crate) use original::Original;
use tokio::time::Instant;
use trial::Trials;

use crate::plumbing::cluster::Cluster;
use crate::plumbing::copy::{cluster_info, new_seed};
use crate::plumbing::failure::Failure;
use crate::plumbing::sandbox::{Sandbox, Usage};
use crate::plumbing::signals::Signals;

/// The user's choices. The flags of `guardian drill` describe them.
pub(crate) struct Drill<'a> {
    pub(crate) namespace: String,
    pub(crate) incidents: &'a [Incident],
    /// For how long incidents are drawn at random, and the seed.
    pub(crate) random: Option<(Duration, u32)>,
    /// Megabytes.
    pub(crate) fill: Option<u64>,
    pub(crate) update_to: Option<&'a str>,
    pub(crate) service: Option<&'a str>,
    pub(crate) client_node: Option<&'a str>,
    pub(crate) write_timeout: Option<Duration>,
    pub(crate) timeout: Duration,
    pub(crate) without_guardian: bool,
    pub(crate) point_in_time: bool,
    pub(crate) without_volumes: &'a [String],
    pub(crate) storage_class: Option<&'a str>,
    pub(crate) keeps_namespace: bool,
    pub(crate) tests_isolation: bool,
    /// Whether the manifests came from standard input, so that a `manual` incident has to ask the terminal.
    pub(crate) has_used_stdin: bool,
}

/// A drill whose namespace was created. It has a report even if it could not go on.
pub(crate) struct Ended {
    pub(crate) report: Report,
    /// The number of the signal that has ended it early, or the error that has.
    pub(crate) interrupted: Result<Option<u8>, Failure>,
}

impl Drill<'_> {
    /// Refuses what the manifests alone show, before a cluster is needed.
    pub(crate) fn check(&self, original: &Original) -> Result<(), Failure> {
        if self.fill.is_some() && original.commands.as_ref().is_none_or(|commands| commands.fill.is_none()) {
            return Err(Failure::usage(format!("--fill needs the command drill.fill in policy {}", original.policy.name)));
        }
        if self.point_in_time {
            postgres::require_postgres(&original.policy).map_err(Failure::usage)?;
        }
        self.changes(&ClusterInfo::default()).plan(original).map(drop)
    }

    /// Runs the drill, and gives each row to `progress` as soon as it is known.
    pub(crate) async fn run(&self, cluster: Cluster, original: Original, progress: impl Fn(&Row)) -> Result<Ended, Failure> {
        let copy = Copy::of(original, &self.changes(&cluster_info(&cluster).await))?;
        copy.notes.iter().for_each(|note| say!("Note: {note}"));
        // A signal during the creation of the namespace is noticed after it, so that the namespace is deleted.
        let mut signals = Signals::new()?;
        let sandbox = Sandbox::create(cluster, &self.namespace, Usage::DRILL, copy.starts_guarded).await?;
        let mut report = self.empty_report(&copy);
        let add = |row: Row| {
            progress(&row);
            report.rows.push(row);
        };
        let ended = tokio::select! {
            ended = Box::pin(self.cause_incidents(&sandbox, &copy, add)) => ended.map(|()| None),
            number = signals.recv() => Ok(Some(number)),
        };
        let removed = if self.keeps_namespace { sandbox.keep_without_clients().await } else { sandbox.remove().await };
        if let (Err(_), Err(not_removed)) = (&ended, &removed) {
            say!("guardian: {not_removed}");
        }
        Ok(Ended { report, interrupted: ended.and_then(|signal| removed.map(|()| signal)) })
    }

    fn changes<'a>(&'a self, cluster: &'a ClusterInfo) -> Changes<'a> {
        Changes {
            namespace: &self.namespace,
            cluster,
            without_volumes: self.without_volumes,
            storage_class: self.storage_class,
            seed: new_seed(),
            service: self.service,
            client_node: self.client_node,
            write_timeout: self.write_timeout,
            sends_signals: self.candidates().iter().any(Incident::sends_signals),
            without_guardian: self.without_guardian,
        }
    }

    /// The incidents that run, or from which `--random` draws.
    fn candidates(&self) -> Vec<Incident> {
        match (self.incidents.is_empty(), self.random) {
            (false, _) => self.incidents.to_vec(),
            (true, None) => Incident::usual(),
            (true, Some(_)) => Incident::varied(),
        }
    }

    /// What is done between the first start and the incidents.
    fn preparations(&self, copy: &Copy) -> Vec<Fault> {
        (self.without_guardian && copy.starts_guarded)
            .then_some(Fault::Eject)
            .into_iter()
            .chain(self.fill.map(Fault::Fill))
            .collect()
    }

    fn empty_report(&self, copy: &Copy) -> Report {
        Report {
            namespace: self.namespace.clone(),
            set: copy.set().to_owned(),
            policy: copy.policy.name.clone(),
            is_guarded: !self.without_guardian,
            checks_data: copy.commands.is_some(),
            seed: self.random.map(|(_, seed)| seed),
            rows: Vec::new(),
            preparations: 1 + self.preparations(copy).len(),
            needs_every_incident: !self.incidents.is_empty(),
        }
    }

    async fn cause_incidents(&self, sandbox: &Sandbox, copy: &Copy, mut add: impl FnMut(Row)) -> Result<(), Failure> {
        sandbox.isolate(copy, self.tests_isolation).await?;
        let began = Instant::now();
        sandbox.install(copy).await?;
        let mut trials = Trials::new(sandbox, copy, self);
        add(trials.start(began).await?);
        for preparation in self.preparations(copy) {
            add(trials.run(&Incident(vec![preparation])).await?);
        }
        let mut archive = None;
        if self.point_in_time && trials.has_recovered() {
            archive = Some(point_in_time::Archive::begin(sandbox.set(copy).await?).await?);
        }
        let run = async |incident: &Incident| {
            let row = trials.run(incident).await?;
            if let Some(archive) = archive.as_ref().filter(|_| trials.has_recovered()) {
                archive.store_log().await?;
            }
            let is_skipped = row.is_skipped();
            add(row);
            Ok((is_skipped, trials.has_recovered()))
        };
        self.each_incident(run).await?;
        if let Some(archive) = &archive {
            add(trials.restore_to_moment(archive).await?);
        }
        Ok(())
    }

    /// `run` says whether the incident was skipped, and whether the StatefulSet has recovered.
    async fn each_incident(&self, mut run: impl AsyncFnMut(&Incident) -> Result<(bool, bool), Failure>) -> Result<(), Failure> {
        let mut candidates = self.candidates();
        let Some((time, seed)) = self.random else {
            for incident in &candidates {
                run(incident).await?;
            }
            return Ok(());
        };
        let (end, mut random) = (Instant::now() + time, Rng::with_seed(seed.into()));
        while Instant::now() < end && !candidates.is_empty() {
            let incident = candidates.remove(random.usize(..candidates.len()));
            let (is_skipped, has_recovered) = run(&incident).await?;
            if !has_recovered {
                break;
            }
            // An incident that does not apply is not drawn again.
            candidates.extend((!is_skipped).then_some(incident));
        }
        Ok(())
    }
}
