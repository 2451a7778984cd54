//! The StatefulSet that is backed up, or into which a backup is loaded.

use std::sync::Arc;

use guardian_core::kubernetes::{self, text};
use guardian_core::ledger::Ledger;
use guardian_core::policy::Policy;
use serde_json::Value;

use crate::cli::cluster::{self, Cluster};
use crate::cli::connection::Connection;
use crate::cli::failure::Failure;
use crate::cli::{ledger, run};

/// The tasks of a policy that write a backup, read it, and check the result.
pub(super) const DUMP: &str = "dump";
pub(super) const LOAD: &str = "load";
pub(super) const VERIFY: &str = "verify";

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Target {
    /// The StatefulSet
    #[arg(value_parser = cluster::set_name)]
    pub(in crate::cli) set: String,
    /// Namespace (default: the one of the kubeconfig)
    #[arg(short, long)]
    pub(in crate::cli) namespace: Option<String>,
    /// Namespace in which the guardian is installed
    #[arg(long, env = "GUARDIAN_INSTALLATION", default_value = "stateful-guardian", value_name = "NAMESPACE")]
    installation: String,
}

/// A StatefulSet in a cluster.
pub(super) struct Database {
    pub(super) cluster: Cluster,
    pub(super) installation: String,
    pub(super) namespace: String,
    /// The StatefulSet as the API server has returned it.
    pub(super) set: Value,
}

impl Target {
    /// Connects to the cluster, and runs `body` with the StatefulSet.
    pub(super) fn open(
        &self,
        connection: &Connection,
        body: impl AsyncFnOnce(&Database) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        cluster::run(connection, async |cluster| {
            let namespace = cluster.namespace_or_default(self.namespace.as_deref());
            let set = cluster.set(&namespace, &self.set).await?;
            Box::pin(body(&Database { cluster, installation: self.installation.clone(), namespace, set })).await
        })
    }
}

impl Database {
    pub(super) fn name(&self) -> &str {
        kubernetes::name(&self.set)
    }

    /// `NAMESPACE/SET`, which is the host of its backups in restic.
    pub(super) fn full_name(&self) -> String {
        format!("{}/{}", self.namespace, self.name())
    }

    /// The tag of its backups in restic. It tells them from those of an earlier installation with the same name.
    pub(super) fn uid(&self) -> &str {
        text(&self.set, "/metadata/uid")
    }

    /// The arguments with which another `guardian` process means this StatefulSet.
    pub(super) fn arguments(&self) -> Vec<String> {
        vec![self.name().to_owned(), format!("--namespace={}", self.namespace), format!("--installation={}", self.installation)]
    }

    /// Its approved policy, which must have these tasks.
    pub(super) async fn policy_with(&self, tasks: &[&str]) -> Result<Arc<Policy>, Failure> {
        let view = run::look(self.name(), &self.cluster, &self.namespace).await?;
        let policy = run::in_force(&view, &self.cluster, &self.namespace, &self.installation).await?;
        match tasks.iter().find(|task| !policy.tasks.contains_key(**task)) {
            Some(task) => Err(format!("policy {} has no task `{task}`: docs/backups.md says how to add one", policy.name).into()),
            None => Ok(policy),
        }
    }

    /// The guardian's image: the named one, or that of the installation.
    pub(super) async fn image(&self, named: Option<&String>) -> Result<String, Failure> {
        let image = if named.is_some() { named.cloned() } else { self.cluster.image(&self.installation).await };
        image.ok_or_else(|| format!("cannot read the guardian's image in {}: name it with --image", self.installation).into())
    }

    pub(super) async fn ledger(&self) -> Result<Ledger, Failure> {
        ledger::read(&self.cluster, (&self.namespace, self.name(), self.uid())).await
    }

    pub(super) async fn change_ledger(&self, change: impl Fn(&mut Ledger)) -> Result<(), Failure> {
        let change = |ledger: &mut Ledger| {
            change(ledger);
            Ok(())
        };
        ledger::change(&self.cluster, (&self.namespace, self.name(), self.uid()), false, change).await.map(drop)
    }
}
