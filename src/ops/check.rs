//! Checks whether the installation works, and what to do if it does not.
//!
//! | module | what |
//! |---|---|
//! | `installation` | the Deployments, and the endpoints of the webhook |
//! | `configurations`, `certificates` | the webhook configurations, and the CAs in them |
//! | `rights` | permissions of the user and of the guardian |
//! | `namespaces` | the enabled namespaces, and their policies |
//! | `set`, `programs`, `findings` | with the name of a StatefulSet: what its policy assumes, in the running pods |
//! | `result` | a finding as `check` prints it |

mod certificates;
mod configurations;
mod findings;
mod installation;
mod namespaces;
mod programs;
mod result;
mod rights;
mod set;

use configurations::Configurations;
use guardian_policy::finding::Severity;
use guardian_recognition::rules::{Finding, rule};
pub(crate) use programs::needs_busybox;
use result::unread;
pub(crate) use set::{against, approved_policies, check as of_sets, examine};

use guardian_status::Namespace;

use crate::plumbing::cluster::Cluster;
use crate::plumbing::{alarm, now, schedules};

/// What keeps the guardian from working in these namespaces, for other commands. Nothing if there is no guardian in that namespace, or if the
/// caller may not see it.
pub(super) async fn failures(cluster: &Cluster, webhooks: &str, namespaces: &[Namespace]) -> Vec<String> {
    if !matches!(cluster.webhook().await, Ok(Some(_))) {
        return Vec::new();
    }
    let (configurations, installation) = (Configurations::read(cluster, webhooks).await, &cluster.installation);
    let mut checks = installation::running(cluster, installation, &configurations).await;
    checks.extend(certificates::check(&configurations, now()));
    checks.extend(configurations.check(namespaces));
    for namespace in namespaces.iter().filter(|namespace| namespace.enabled) {
        checks.push(namespaces::binding(cluster, installation, &namespace.name).await);
    }
    let failed = checks.into_iter().filter(|check| check.severity == Severity::Error);
    failed.map(|Finding { subject, message, remedy, .. }| format!("{subject}: {message}; {remedy}")).collect()
}

/// Checks the installation, with one namespace or all enabled ones. `webhooks` is the name of the webhook configurations.
pub(crate) async fn of_installation(cluster: &Cluster, webhooks: &str, namespace: Option<&str>) -> Vec<Finding> {
    let (configurations, installation) = (Configurations::read(cluster, webhooks).await, &cluster.installation);
    let mut checks = installation::check(cluster, installation, &configurations).await;
    checks.extend(certificates::check(&configurations, now()));
    // The webhook is tested again below.
    checks.extend(alarm::findings(cluster).await.into_iter().filter(|found| found.rule == rule::NOTIFICATIONS));
    let namespaces = match namespace {
        Some(namespace) => cluster.namespace(namespace).await.map(|namespace| vec![namespace]),
        None => cluster.enabled().await,
    };
    checks.extend(configurations.check(namespaces.as_deref().unwrap_or_default()));
    match namespaces {
        Ok(namespaces) => {
            checks.extend(rights::check(cluster, installation, webhooks, &namespaces).await);
            checks.extend(namespaces::check(cluster, installation, &namespaces).await);
            let names = Vec::from_iter(namespaces.iter().map(|namespace| namespace.name.as_str()));
            checks.extend(schedules::harmful_proofs(cluster, &names, None).await);
        }
        Err(error) => checks.push(unread(rule::NAMESPACES, "", &error)),
    }
    checks
}
