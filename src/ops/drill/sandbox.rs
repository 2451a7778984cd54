//! What a drill does in its namespace.

use guardian_admission::guard_status;
use guardian_advice::drill::incident::Right;
use guardian_objects::Pod;
use k8s_openapi::api::authorization::v1::{ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec};
use kube::Api;
use kube::api::{DeleteParams, PostParams};

use super::commands;
use super::copy::Copy;
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::helper_pod::HelperPod;
use crate::plumbing::isolation;
use crate::plumbing::sandbox::Sandbox;
use crate::plumbing::set::Set;
use crate::plumbing::settled::View;

impl Sandbox {
    /// Creates the NetworkPolicy of the copy, and tests it. With Secrets, the copy could log in to the systems that its configuration names.
    pub(super) async fn isolate(&self, copy: &Copy, tests_isolation: bool) -> Result<(), Failure> {
        let Some(network_policy) = copy.objects.first() else { return Ok(()) };
        self.cluster.create(&self.namespace, network_policy).await?;
        if !tests_isolation {
            Ok(())
        } else if copy.objects.iter().any(|object| object.kind() == "Secret") {
            isolation::require_isolated(self).await
        } else {
            isolation::warn_unless_isolated(self).await;
            Ok(())
        }
    }

    /// Creates the objects of the copy, and its client.
    pub(super) async fn install(&self, copy: &Copy) -> Result<(), Failure> {
        if copy.starts_guarded {
            self.admit_guardian().await?;
        }
        self.create_copy(copy.objects.get(1..).unwrap_or_default()).await?;
        if copy.starts_guarded && guard_status::record(&self.set(copy).await?.object).is_none() {
            let advice = "`guardian lint` checks the manifests, and `guardian check` the installation";
            return Err(format!("the webhook has not guarded StatefulSet {}: {advice}", copy.set()).into());
        }
        let Some(client) = &copy.client else { return Ok(()) };
        HelperPod { cluster: &self.cluster, namespace: &self.namespace, name: client.name() }.create(&[client]).await?;
        say!("The clients write through the Service {}.", copy.variables.host);
        Ok(())
    }

    pub(super) async fn set(&self, copy: &Copy) -> Result<Set, Failure> {
        Set::open(&self.cluster, &self.namespace, copy.set()).await
    }

    /// The StatefulSet as a view has shown it.
    pub(super) fn handle(&self, view: &View) -> Set {
        Set { cluster: self.cluster.clone(), namespace: self.namespace.clone(), object: view.set.clone(), is_dry_run: false }
    }

    pub(super) async fn view(&self, copy: &Copy) -> Result<View, Failure> {
        View::read(&self.cluster, &self.namespace, copy.set()).await
    }

    /// Whether the user has a permission here. If that is unknown, the request itself will tell.
    pub(super) async fn may(&self, (verb, group, resource): Right) -> bool {
        let (resource, subresource) = resource.split_once('/').unwrap_or((resource, ""));
        let [namespace, verb, group, resource, subresource] =
            [self.namespace.as_str(), verb, group, resource, subresource].map(|text| Some(text.to_owned()));
        let attributes = ResourceAttributes { namespace, verb, group, resource, subresource, ..ResourceAttributes::default() };
        let spec = SelfSubjectAccessReviewSpec { resource_attributes: Some(attributes), non_resource_attributes: None };
        let review = SelfSubjectAccessReview { spec, ..SelfSubjectAccessReview::default() };
        let reviews: Api<SelfSubjectAccessReview> = Api::all(self.cluster.client.clone());
        let answer = call("ask for your permissions", reviews.create(&PostParams::default(), &review)).await;
        answer.ok().and_then(|review| review.status).is_none_or(|status| status.allowed)
    }

    /// Stops the clients, and leaves the rest.
    pub(super) async fn keep_without_clients(&self) -> Result<(), Failure> {
        self.keep().await;
        match call("delete the pod of the clients", self.api::<Pod>().delete(commands::NAME, &DeleteParams::default())).await {
            Err(error) if !matches!(error.code(), Some(403 | 404)) => Err(error),
            _ => Ok(()),
        }
    }
}
