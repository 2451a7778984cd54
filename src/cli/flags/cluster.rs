//! The flags that select a cluster. They may precede or follow the name of any command.

use std::path::PathBuf;

use clap::ValueHint;

use crate::plumbing::connection::Connection;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ClusterFlags {
    /// Context of the kubeconfig to use (default: its current one)
    #[arg(long, global = true, value_name = "NAME", help_heading = "Cluster")]
    context: Option<String>,
    /// Path of the kubeconfig (default: $KUBECONFIG, or ~/.kube/config)
    #[arg(long, global = true, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Cluster")]
    kubeconfig: Option<PathBuf>,
    /// Act as this user, if you may impersonate users
    #[arg(long = "as", global = true, value_name = "USER", help_heading = "Cluster")]
    as_user: Option<String>,
    /// Act as a member of this group, together with --as; repeatable
    #[arg(long = "as-group", global = true, value_name = "GROUP", help_heading = "Cluster")]
    as_groups: Vec<String>,
    /// Namespace in which the guardian is installed
    #[arg(
        long,
        global = true,
        env = "GUARDIAN_INSTALLATION",
        default_value = "stateful-guardian",
        value_name = "NAMESPACE",
        help_heading = "Cluster"
    )]
    installation: String,
}

impl From<ClusterFlags> for Connection {
    fn from(ClusterFlags { context, kubeconfig, as_user, as_groups, installation }: ClusterFlags) -> Self {
        Self { context, kubeconfig, as_user, as_groups, installation, shows_clock: false }
    }
}
