//! The flags that name one StatefulSet in a cluster.

use super::set_name;
use crate::ops::backup::remote;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Target {
    /// The StatefulSet
    #[arg(value_parser = set_name)]
    pub(in crate::cli) set: String,
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    pub(in crate::cli) namespace: Option<String>,
}

impl Target {
    /// Connects to the cluster, and runs `body` with the StatefulSet.
    pub(in crate::cli) fn open<T>(
        &self,
        connection: &Connection,
        body: impl AsyncFnOnce(Set) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        connection.run_with_controller(async |cluster| {
            let namespace = cluster.namespace_or_default(self.namespace.as_deref());
            Box::pin(body(Set::open(&cluster, &namespace, &self.set).await?)).await
        })
    }
}

// The flag of every command that makes a copy.
#[derive(Debug, Default, clap::Args)]
pub(in crate::cli) struct WithoutVolumes {
    /// Give the copy an empty directory in place of this volume, which it would share with the original; repeatable
    #[arg(long = "without-volume", value_name = "NAME")]
    pub(in crate::cli) volumes: Vec<String>,
}

/// The arguments with which another `guardian` process means this StatefulSet.
pub(in crate::cli) fn arguments(set: &Set) -> Vec<String> {
    remote::original(set).arguments()
}

/// Checks a name that a StatefulSet, its pods and its Service can have, and a CronJob too.
pub(in crate::cli) fn new_name(text: &str) -> Result<String, String> {
    let is_inner = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    let is_one = text.len() <= 52
        && text.chars().all(is_inner)
        && text.starts_with(|c: char| c.is_ascii_lowercase())
        && !text.ends_with('-');
    if is_one { Ok(text.to_owned()) } else { Err("write at most 52 of a-z, 0-9 and -, with a letter in front".to_owned()) }
}
