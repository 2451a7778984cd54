//! The flags that name manifests.

use std::path::PathBuf;

/// Flags of commands that read manifests together with policies.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Files {
    /// File or directory (recursively) with manifests, or `-` for standard input; repeatable
    #[arg(short = 'f', long = "filename", value_name = "PATH", required = true)]
    pub(in crate::cli) files: Vec<PathBuf>,
    /// File with the policy ConfigMap (default: policies among the manifests)
    #[arg(long, value_name = "PATH")]
    pub(in crate::cli) policy: Vec<PathBuf>,
}
