//! The flags of the pods that run restic in the cluster.

use guardian_backup::jobs::{self, Limits, RESTIC_IMAGE, Restic, Worker};
use guardian_backup::rights::Rights;
use guardian_objects::quantity;
use guardian_policy::Resource;

use super::network::NetworkFlags;
use crate::cli::output::print_manifests;
use crate::ops::backup::{definition, remote};
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;

/// The namespace and the name of a Secret.
pub(in crate::cli) type Secret = (String, String);

pub(in crate::cli) fn secret(text: &str) -> Result<Secret, String> {
    let parts = text.split_once('/').filter(|(namespace, name)| !namespace.is_empty() && !name.is_empty() && !name.contains('/'));
    let (namespace, name) = parts.ok_or("write the namespace and the name of the Secret, such as backups/restic")?;
    Ok((namespace.to_owned(), name.to_owned()))
}

#[derive(Clone, Debug, clap::Args)]
pub(in crate::cli) struct Pod {
    /// An image with restic 0.17 or newer
    #[arg(long, value_name = "IMAGE", default_value = RESTIC_IMAGE, value_parser = super::image_or_placeholder)]
    restic_image: String,
    /// The memory limit of the Job. restic needs more for a larger repository
    #[arg(long, value_name = "QUANTITY", value_parser = memory, default_value = "1Gi")]
    memory: u64,
    /// The CPU limit of the Job
    #[arg(long, value_name = "QUANTITY", value_parser = cpu, default_value = "1")]
    cpu: u64,
    /// The disk space that the Job requests for restic's cache, or 0 for none (default: 1Gi, unless a LimitRange sets it)
    #[arg(long, value_name = "QUANTITY", value_parser = storage)]
    ephemeral_storage: Option<u64>,
}

fn storage(text: &str) -> Result<u64, String> {
    let bytes = quantity::parse(text, Resource::Memory).filter(|bytes| *bytes == 0 || *bytes >= 1 << 20);
    bytes.ok_or_else(|| "write a size with its unit, such as 500Mi or 2Gi, or 0".to_owned())
}

fn memory(text: &str) -> Result<u64, String> {
    let bytes = quantity::parse(text, Resource::Memory).filter(|bytes| *bytes >= 128 << 20);
    bytes.ok_or_else(|| "write at least 128Mi, such as 512Mi or 2Gi".to_owned())
}

fn cpu(text: &str) -> Result<u64, String> {
    quantity::parse(text, Resource::Cpu).filter(|cpu| *cpu > 0).ok_or_else(|| "write a quantity such as 500m or 2".to_owned())
}

/// How a Job reaches a repository.
pub(super) struct Access {
    pub(super) restic: Restic,
    pub(super) limits: Limits,
    pub(super) egress_ports: Option<Vec<u16>>,
}

impl Pod {
    pub(in crate::cli) const fn limits(&self) -> Limits {
        Limits { cpu: self.cpu, memory: self.memory }
    }

    /// The definition of the repository, if there is one, takes the place of each flag that has its default.
    pub(super) async fn access(
        &self,
        cluster: &Cluster,
        (namespace, secret): &Secret,
        network: &NetworkFlags,
    ) -> Result<Access, Failure> {
        let mut access = match definition::find(cluster, namespace, secret).await? {
            Some(defined) => Access {
                restic: defined.restic(&definition::cluster_id(cluster).await.unwrap_or_default()),
                limits: defined.limits,
                egress_ports: defined.settings.egress_ports,
            },
            None => {
                let storage = remote::default_storage(cluster, namespace).await;
                let restic = Restic { image: RESTIC_IMAGE.to_owned(), secret: secret.clone(), storage, placement: None };
                Access { restic, limits: Limits::USUAL, egress_ports: None }
            }
        };
        if self.restic_image != RESTIC_IMAGE {
            access.restic.image.clone_from(&self.restic_image);
        }
        if self.cpu != Limits::USUAL.cpu {
            access.limits.cpu = self.cpu;
        }
        if self.memory != Limits::USUAL.memory {
            access.limits.memory = self.memory;
        }
        access.restic.storage = self.ephemeral_storage.unwrap_or(access.restic.storage);
        access.egress_ports = network.egress_ports().or(access.egress_ports);
        Ok(access)
    }
}

// The flags of a command that can run as a Job instead of on the user's machine.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "As a Job", mut_arg("network_policies", |flag| flag.requires("secret")))]
pub(in crate::cli) struct AsJob {
    /// Run as a Job beside this Secret with restic's variables, so that you need neither restic nor the credentials
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = secret)]
    pub(in crate::cli) secret: Option<Secret>,
    /// The guardian's image (default: that of the installation)
    #[arg(long, requires = "secret", value_parser = super::image_or_placeholder)]
    image: Option<String>,
    #[command(flatten)]
    pod: Pod,
    #[command(flatten)]
    network: NetworkFlags,
}

impl AsJob {
    /// The pod that runs `guardian` with these arguments, if the user wants a Job. `about` and `verb` give its name.
    pub(in crate::cli) async fn worker(
        &self,
        cluster: &Cluster,
        [about, verb]: [&str; 2],
        arguments: Vec<String>,
    ) -> Result<Option<Worker>, Failure> {
        let Some(secret) = &self.secret else { return Ok(None) };
        let Access { restic, limits, egress_ports } = self.pod.access(cluster, secret, &self.network).await?;
        Ok(Some(Worker {
            namespace: secret.0.clone(),
            name: jobs::name(about, verb),
            image: cluster.image_or(self.image.as_deref()).await?,
            restic: Some(restic),
            limits,
            arguments,
            switches: &[],
            egress_ports,
        }))
    }
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct AsRestoreJob {
    #[command(flatten)]
    pub(in crate::cli) flags: AsJob,
    /// Print the manifests of the Job instead of running it
    #[arg(long, requires = "secret")]
    pub(in crate::cli) print_job: bool,
}

impl AsRestoreJob {
    pub(in crate::cli) async fn run(&self, cluster: &Cluster, worker: &Worker, rights: &Rights) -> Result<(), Failure> {
        if !self.print_job {
            return remote::run(cluster, worker, rights, |line| anstream::println!("{line}")).await;
        }
        say!("Note: apply this once, and do not commit it. A GitOps tool would create the Job again, and so repeat the restore");
        Ok(print_manifests(&remote::manifests(worker, rights))?)
    }
}
