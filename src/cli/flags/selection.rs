//! The flags of `shutdown` and `start`, which name several StatefulSets.

use super::set_name;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;

/// StatefulSets of one namespace.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Selection {
    /// The StatefulSets, which are handled one after another in this order
    #[arg(value_name = "SET", required_unless_present = "all", value_parser = set_name)]
    pub(in crate::cli) sets: Vec<String>,
    /// Every StatefulSet of the namespace, in alphabetical order
    #[arg(long, conflicts_with = "sets")]
    pub(in crate::cli) all: bool,
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    namespace: Option<String>,
    /// Do not wait, neither between StatefulSets nor for the last one
    #[arg(long)]
    pub(in crate::cli) no_wait: bool,
    /// Only validate the change on the server, without storing it
    #[arg(long)]
    pub(in crate::cli) dry_run: bool,
}

impl Selection {
    /// Reads the StatefulSets in their order, so that a misspelt name is noticed before anything is changed.
    pub(in crate::cli) async fn open(&self, cluster: &Cluster) -> Result<Vec<Set>, Failure> {
        let (namespace, mut names) = (cluster.namespace_or_default(self.namespace.as_deref()), self.sets.clone());
        if self.all {
            names = cluster.sets(&namespace).await?.iter().map(|set| set.name().to_owned()).collect();
        }
        let mut sets = Vec::new();
        for name in names {
            sets.push(Set::open(cluster, &namespace, &name).await?.with_dry_run(self.dry_run));
        }
        Ok(sets)
    }
}
