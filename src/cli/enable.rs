//! `guardian enable`: lets policies guard the StatefulSets of a namespace.

use super::flags::namespace::NamedNamespace;
use super::output::approvals;
use super::output::confirm::{ask, is_interactive};
use crate::plumbing::cluster::Cluster;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::dry;
use crate::plumbing::{approve, namespace};

/// Enable a namespace, so that policies can guard its StatefulSets
///
/// Creates a RoleBinding with the controller's permissions (you need `bind` on the ClusterRole guardian-namespace), labels the namespace for the
/// webhooks, and waits until the API server has noticed the label. It also creates the PriorityClass of the built-in policies, or prints
/// it if you may not. Running pods are not touched.
///
/// A running StatefulSet becomes guarded at the next change of its pod template. Policies that already exist do nothing until a
/// user who may run commands in the namespace's pods approves them. The command lists them, and on a terminal asks you to approve
/// each one.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  guardian enable shop\n  guardian enable shop --approve\n  guardian enable shop --dry-run")]
pub(super) struct Args {
    #[command(flatten)]
    namespace: NamedNamespace,
    /// Only validate the changes on the server, without storing them
    #[arg(long)]
    dry_run: bool,
    /// Approve existing policies without asking
    #[arg(long)]
    approve: bool,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    namespace::require_allowed(args.namespace.name(), &connection.installation)?;
    connection.run(async |cluster| {
        if let Some(advice) = namespace::advice_for_git(&cluster, args.namespace.name()).await {
            say!("Note: {advice}");
        }
        namespace::enable(&cluster, args.namespace.name(), args.dry_run).await?;
        anstream::println!("namespace {} enabled{}", args.namespace.name(), dry(args.dry_run));
        args.offer_policies(&cluster).await
    })
}

impl Args {
    /// Shows each unapproved policy, and approves it with --approve, or if the person at the terminal agrees.
    async fn offer_policies(&self, cluster: &Cluster) -> Result<(), Failure> {
        let namespace = self.namespace.name();
        let can_approve = !self.dry_run && approve::is_webhook_called(cluster, namespace).await?;
        let lacks_webhook = !can_approve && !self.dry_run;
        if lacks_webhook {
            say!(
                "guardian: the API server does not call the guardian's webhook for namespace {namespace}. Is the guardian \
                 installed? Until then, StatefulSets are stored unguarded, and policies without approval"
            );
        }
        let (stored, mut meant, mut left) = (approve::policies(cluster, namespace).await?, Vec::new(), Vec::new());
        for policy in stored.iter().filter(|policy| policy.waits) {
            anstream::print!("{}", approvals::programs(policy));
            if policy.policy.is_err() {
                continue;
            }
            let question = format!("Approve policy {} in {}?", policy.name, cluster.name);
            let is_meant = can_approve && (self.approve || is_interactive() && ask(&question)?);
            if is_meant { meant.push(policy) } else { left.push(policy.name.as_str()) }
        }
        let results = approve::approve(cluster, namespace, &meant, self.dry_run).await;
        approvals::print(&results, self.dry_run);
        if !left.is_empty() {
            let names = left.join(" ");
            anstream::println!(
                "not approved, so without effect: {names}\nto approve: guardian policy approve -n {namespace} {names}"
            );
            if self.approve && lacks_webhook {
                return Err(approve::webhook_not_called(namespace));
            }
        }
        approvals::require_all(&results)
    }
}
