//! `guardian restore snapshot`: writes the manifests of a copy on the volumes of a snapshot.

use crate::cli::flags::target::{Target, WithoutVolumes, new_name};
use crate::cli::output::print_manifests;
use crate::plumbing::connection::Connection;
use crate::plumbing::copy;
use crate::plumbing::failure::Failure;

/// Print the manifests of a copy with the data of a volume snapshot. The original is not touched
///
/// Prints a StatefulSet like the original, the PersistentVolumeClaims that are filled from the snapshot, and a copy of each Service. No Service of the
/// original sends traffic to the copy, and a NetworkPolicy lets its pods reach nothing but each other and DNS, so that they cannot join the original. Where
/// the original names its pods and Services in commands, arguments, variables, ConfigMaps and its policy, the copy names its own. Secrets are shared;
/// a volume that would be shared is refused.
/// You need permission to read the StatefulSet, its Services, ConfigMaps and VolumeSnapshots, and to create and delete the pod and the
/// NetworkPolicy that test the isolation.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian restore snapshot -n shop redis --from 20261121-120000 --to redis-copy | kubectl apply -f -")]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    pub(super) target: Target,
    /// The snapshot, as `guardian status SET` names it
    #[arg(long, value_name = "SNAPSHOT")]
    pub(super) from: String,
    /// Name of the copy
    #[arg(long, value_name = "NAME", value_parser = new_name)]
    pub(super) to: String,
    #[command(flatten)]
    pub(super) without: WithoutVolumes,
    /// The StorageClass of the copy's volumes (default: that of the original)
    #[arg(long, value_name = "CLASS")]
    pub(super) storage_class: Option<String>,
    /// Print the copy without testing that the cluster isolates it. It may then reach other systems with the original's Secrets
    #[arg(long)]
    skip_isolation_test: bool,
}

impl Args {
    pub(super) fn run(&self, connection: &Connection) -> Result<(), Failure> {
        let Self { target, from, to, without, storage_class, skip_isolation_test } = self;
        if *to == target.set {
            return Err(Failure::usage(format!("a copy needs another name than {to}")));
        }
        target.open(connection, async |set| {
            let copy =
                copy::of_snapshot(&set, from, to, &without.volumes, storage_class.as_deref(), !skip_isolation_test).await?;
            Ok(print_manifests(&copy)?)
        })
    }
}
