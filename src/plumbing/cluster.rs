//! Access to the cluster with the caller's permissions. Each request has a time limit.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use guardian_advice::scan::Kind;
use guardian_cluster::if_unchanged;
use guardian_cluster::ledger::LEDGER;
use guardian_cluster::{DEADLINE, event};
use guardian_objects::{Claim, Object, Pod, Service, StatefulSet, Typed, names};
use guardian_policy::Approvals;
use guardian_status::{Namespace, Policies};
use jiff::SignedDuration;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::authentication::v1::SelfSubjectReview;
use k8s_openapi::api::core::v1::{self as core, ConfigMap, Event};
use k8s_openapi::api::scheduling::v1::PriorityClass;
use kube::api::{
    ApiResource, DeleteParams, DynamicObject, GetParams, GroupVersionKind, ListParams, Patch, PatchParams, PostParams,
};
use kube::client::Body;
use kube::core::{NamespaceResourceScope, ObjectList, Request, request};
use kube::{Api, Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::failure::Failure;
use super::now;

/// Objects per page of a list. With 20 kB per StatefulSet, a response has 10 MB.
const PAGE: u32 = 500;

/// Waits for the response to a request.
pub(crate) async fn call<T>(
    what: impl Into<Cow<'static, str>>,
    request: impl Future<Output = kube::Result<T>>,
) -> Result<T, Failure> {
    Ok(guardian_cluster::call(what, request).await?)
}

/// A connection to the API server.
#[derive(Clone)]
pub(crate) struct Cluster {
    pub(crate) client: Client,
    /// Name of the cluster, for questions: a user with several clusters may be using the wrong one.
    pub(crate) name: ClusterTitle,
    /// The namespace in which the guardian is installed.
    pub(crate) installation: String,
}

/// A kind of object that belongs to a namespace.
pub(crate) trait Namespaced:
    Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned
{
}

impl<K> Namespaced for K where K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned {}

/// How people know a cluster.
#[derive(Clone, Debug)]
pub(crate) enum ClusterTitle {
    /// The name of a context in a kubeconfig.
    Context(String),
    /// The URL of the API server, in a pod.
    Address(String),
}

impl std::fmt::Display for ClusterTitle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Context(name) => write!(f, "context {name}"),
            Self::Address(url) => write!(f, "cluster {url}"),
        }
    }
}

impl Cluster {
    /// `named`, or the namespace of the kubeconfig.
    pub(crate) fn namespace_or_default(&self, named: Option<&str>) -> String {
        named.unwrap_or_else(|| self.client.default_namespace()).to_owned()
    }

    /// The objects of a kind in a namespace.
    pub(crate) fn api<K: Namespaced>(&self, namespace: &str) -> Api<K> {
        Api::namespaced(self.client.clone(), namespace)
    }

    /// The API through which objects of a kind are patched and deleted, and pods are entered.
    pub(crate) fn api_for<K: Typed<Schema: Namespaced>>(&self, namespace: &str) -> Api<K::Schema> {
        self.api(namespace)
    }

    /// The object with this name, if there is one.
    pub(crate) async fn read<K: Typed<Schema: Namespaced>>(&self, namespace: &str, name: &str) -> Result<Option<K>, Failure> {
        let request = requests_for::<K>(namespace).get(name, &GetParams::default());
        let found = async {
            match self.send(request).await {
                Ok(object) => Ok(Some(with_kind(object))),
                Err(kube::Error::Api(status)) if status.is_not_found() => Ok(None),
                Err(error) => Err(error),
            }
        };
        call(format!("read the {} {name} in {namespace}", K::KIND), found).await
    }

    /// The objects that `select` selects. `what` is their plural, for errors.
    pub(crate) async fn read_all<K: Typed<Schema: Namespaced>>(
        &self,
        what: &str,
        namespace: &str,
        select: &ListParams,
    ) -> Result<Vec<K>, Failure> {
        let what = format!("list the {what} in {namespace}");
        let objects = self.all_pages(&what, &requests_for::<K>(namespace), select.clone()).await?;
        Ok(objects.into_iter().map(with_kind).collect())
    }

    /// Like [`Self::read`], for a kind that is read with the type of `k8s_openapi`, such as a Lease.
    pub(crate) async fn find<K: Namespaced>(&self, namespace: &str, name: &str) -> Result<Option<K>, Failure> {
        call(format!("read the {} {name} in {namespace}", K::kind(&())), self.api(namespace).get_opt(name)).await
    }

    /// Like [`Self::read_all`], for a kind that is read with the type of `k8s_openapi`, such as an Event.
    pub(crate) async fn list<K: Namespaced>(&self, what: &str, namespace: &str, select: &ListParams) -> Result<Vec<K>, Failure> {
        Ok(call(format!("list the {what} in {namespace}"), self.api(namespace).list(select)).await?.items)
    }

    /// The objects of the same kind as this one, in a namespace. For a kind that has none, that is empty.
    pub(crate) fn api_of(&self, namespace: &str, object: &Object) -> Api<DynamicObject> {
        let resource = ApiResource::from_gvk(&group_version_kind(object.api_version(), object.kind()));
        let client = self.client.clone();
        if namespace.is_empty() { Api::all_with(client, &resource) } else { Api::namespaced_with(client, namespace, &resource) }
    }

    /// Creates an object of any kind.
    pub(crate) async fn create(&self, namespace: &str, object: &Object) -> Result<(), Failure> {
        let api = self.api_of(namespace, object);
        let what = format!("create the {} {}", object.kind(), object.name());
        let object = serde_json::from_value(object.as_json().clone()).map_err(|error| format!("cannot {what}: {error}"))?;
        call(what, api.create(&PostParams::default(), &object)).await.map(drop)
    }

    /// The object as the API server would store it, according to a dry run.
    pub(crate) async fn admit(&self, namespace: &str, object: &Object) -> Result<Object, Failure> {
        let dry_run = PostParams { dry_run: true, ..PostParams::default() };
        let what = format!("create the {} {}", object.kind(), object.name());
        let wanted = serde_json::from_value(object.as_json().clone())?;
        let stored = call(what, self.api_of(namespace, object).create(&dry_run, &wanted)).await?;
        Ok(Object::from_json(serde_json::to_value(stored)?))
    }

    /// Deletes this pod, and no successor of the same name.
    pub(crate) async fn delete_pod(&self, pod: &Pod, grace_period_seconds: Option<u32>) -> Result<(), Failure> {
        let only_this = DeleteParams { grace_period_seconds, ..if_unchanged(Some(pod.uid().to_owned()), None) };
        let api = self.api_for::<Pod>(pod.namespace());
        match call(format!("delete the pod {}", pod.name()), api.delete(pod.name(), &only_this)).await {
            Err(error) if !matches!(error.code(), Some(404 | 409)) => Err(error),
            _ => Ok(()),
        }
    }

    /// Creates or updates an object in the namespace that it names.
    pub(crate) async fn apply(&self, object: &Object) -> Result<(), Failure> {
        let (api, what) = self.api_to("apply", object);
        call(what, api.patch(object.name(), &PatchParams::apply("guardian").force(), &Patch::Apply(object))).await.map(drop)
    }

    /// Deletes an object and what it owns in the namespace that it names, if it exists.
    pub(crate) async fn delete(&self, object: &Object) -> Result<(), Failure> {
        let (api, what) = self.api_to("delete", object);
        match call(what, api.delete(object.name(), &DeleteParams::background())).await {
            Err(error) if error.code() != Some(404) => Err(error),
            _ => Ok(()),
        }
    }

    fn api_to(&self, verb: &str, object: &Object) -> (Api<DynamicObject>, String) {
        let namespace = object.namespace();
        let place = if namespace.is_empty() { String::new() } else { format!(" in {namespace}") };
        (self.api_of(namespace, object), format!("{verb} the {} {}{place}", object.kind(), object.name()))
    }

    /// A namespace.
    pub(crate) async fn namespace(&self, name: &str) -> Result<Namespace, Failure> {
        let api: Api<core::Namespace> = Api::all(self.client.clone());
        let found = call(format!("read the namespace {name}"), api.get_metadata_opt(name)).await?;
        if let Some(found) = &found {
            return Ok(Namespace::from(&found.metadata));
        }
        let all = self.namespace_names().await.unwrap_or_default();
        Err(format!("there is no namespace {name}{}", suggestion(name, all.iter().map(String::as_str))).into())
    }

    /// Fails if a namespace is known not to exist. A caller who may not read it learns nothing.
    pub(crate) async fn refuse_unknown_namespace(&self, name: &str) -> Result<(), Failure> {
        let api: Api<core::Namespace> = Api::all(self.client.clone());
        if matches!(api.get_metadata_opt(name).await, Ok(None)) { self.namespace(name).await.map(drop) } else { Ok(()) }
    }

    /// All enabled namespaces, sorted by name, except for those that are being deleted: nothing can be created in them any more.
    pub(crate) async fn enabled(&self) -> Result<Vec<Namespace>, Failure> {
        let api: Api<core::Namespace> = Api::all(self.client.clone());
        let enabled = ListParams::default().labels(&format!("{}=true", names::ENABLED));
        let found = call("list the namespaces", api.list_metadata(&enabled)).await?;
        let staying = found.items.iter().filter(|namespace| namespace.metadata.deletion_timestamp.is_none());
        let mut namespaces: Vec<Namespace> = staying.map(|namespace| Namespace::from(&namespace.metadata)).collect();
        namespaces.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(namespaces)
    }

    /// The StatefulSets of a namespace, sorted by name.
    pub(crate) async fn sets(&self, namespace: &str) -> Result<Vec<StatefulSet>, Failure> {
        self.read_sorted("StatefulSets", namespace, ListParams::default()).await
    }

    /// The guarded pods of a namespace, sorted by name.
    pub(crate) async fn guarded_pods(&self, namespace: &str) -> Result<Vec<Pod>, Failure> {
        self.read_sorted("pods", namespace, guarded()).await
    }

    /// The PVCs of a namespace, sorted by name.
    pub(crate) async fn claims(&self, namespace: &str) -> Result<Vec<Claim>, Failure> {
        self.read_sorted("PersistentVolumeClaims", namespace, ListParams::default()).await
    }

    /// Reads a list page by page, and sorts it by name.
    async fn read_sorted<K: Typed<Schema: Namespaced>>(
        &self,
        what: &str,
        namespace: &str,
        select: ListParams,
    ) -> Result<Vec<K>, Failure> {
        let mut objects: Vec<K> = self.read_all(what, namespace, &select.limit(PAGE)).await?;
        objects.sort_by(|a, b| a.name().cmp(b.name()));
        Ok(objects)
    }

    /// The objects of a kind in a namespace, or in the whole cluster, sorted by name. There are none if the cluster does not have that kind.
    pub(crate) async fn objects(&self, kind: Kind, namespace: Option<&str>) -> Result<Vec<Object>, Failure> {
        let what = format!("list the {} in {}", kind.title, namespace.unwrap_or("the cluster"));
        let resource = ApiResource::from_gvk_with_plural(&group_version_kind(kind.api_version, kind.kind), kind.resource);
        let requests = Request::new(DynamicObject::url_path(&resource, namespace));
        let mut objects: Vec<Object> = match self.all_pages(&what, &requests, ListParams::default().limit(PAGE)).await {
            Err(error) if error.code() == Some(404) => Vec::new(),
            objects => objects?,
        };
        for object in &mut objects {
            set_kind(object, kind.api_version, kind.kind);
        }
        objects.sort_by(|a, b| a.name().cmp(b.name()));
        Ok(objects)
    }

    /// The sorted names of all namespaces.
    pub(crate) async fn namespace_names(&self) -> Result<Vec<String>, Failure> {
        let requests = Request::new(core::Namespace::url_path(&(), None));
        let all: Vec<Object> = self.all_pages("list the namespaces", &requests, ListParams::default().limit(PAGE)).await?;
        let mut names: Vec<String> = all.iter().map(|namespace| namespace.name().to_owned()).collect();
        names.sort();
        Ok(names)
    }

    /// The items of a list. Each page has its own time limit.
    async fn all_pages<T>(&self, what: &str, requests: &Request, mut select: ListParams) -> Result<Vec<T>, Failure>
    where
        T: Clone + DeserializeOwned,
    {
        let mut items = Vec::new();
        loop {
            let page: ObjectList<T> = call(what.to_owned(), self.send(requests.list(&select))).await?;
            items.extend(page.items);
            select.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
            if select.continue_token.is_none() {
                return Ok(items);
            }
        }
    }

    /// The StatefulSet with this name, which has to exist.
    pub(crate) async fn set(&self, namespace: &str, name: &str) -> Result<StatefulSet, Failure> {
        let request = requests_for::<StatefulSet>(namespace).get(name, &GetParams::default());
        let found = call(format!("read the StatefulSet {name} in {namespace}"), self.send(request)).await;
        if found.as_ref().is_err_and(|error| error.code() == Some(404)) {
            let sets = self.sets(namespace).await.unwrap_or_default();
            let suggestion = suggestion(name, sets.iter().map(|set| set.name()));
            return Err(format!("there is no StatefulSet {name} in {namespace}{suggestion}").into());
        }
        found
    }

    /// The Services of a namespace.
    pub(crate) async fn services(&self, namespace: &str) -> Result<Vec<Service>, Failure> {
        self.read_sorted("Services", namespace, ListParams::default()).await
    }

    /// Applies a JSON Patch, and returns the changed object.
    pub(crate) async fn patch<K: Typed<Schema: Namespaced>>(
        &self,
        namespace: &str,
        name: &str,
        operations: json_patch::Patch,
    ) -> Result<K, Failure> {
        let as_guardian = PatchParams { field_manager: Some("guardian".to_owned()), ..PatchParams::default() };
        let request = requests_for::<K>(namespace).patch(name, &as_guardian, &Patch::<()>::Json(operations));
        call(format!("change the {} {name}", K::KIND), self.send(request)).await
    }

    /// Applies a merge patch, and returns the changed object with what the webhooks have added.
    pub(crate) async fn merge<K: Typed<Schema: Namespaced>>(
        &self,
        namespace: &str,
        name: &str,
        change: &Value,
        dry_run: bool,
    ) -> Result<K, Failure> {
        let params = PatchParams { dry_run, ..PatchParams::default() };
        let request = requests_for::<K>(namespace).patch(name, &params, &Patch::Merge(change));
        call(format!("change {} {name}", K::KIND), self.send(request)).await
    }

    /// Unlike `Api`, it leaves the type of the response to the caller, so that unknown fields can be kept.
    async fn send<T: DeserializeOwned>(&self, request: Result<http::Request<Vec<u8>>, request::Error>) -> kube::Result<T> {
        match request {
            Ok(request) => self.client.request(request).await,
            // The user has given a name that cannot be part of a path.
            Err(request::Error::BuildRequest(error)) => Err(kube::Error::HttpError(error)),
            Err(error) => Err(kube::Error::BuildRequest(error)),
        }
    }

    /// The approvals of this installation, and what is wrong with them. They are unknown if the caller may not read them, or if there is no guardian
    /// in that namespace. If only their ConfigMap is missing, nothing is approved.
    pub(crate) async fn approvals(&self) -> Result<(Option<Approvals>, Option<String>), Failure> {
        let installation = &self.installation;
        let error = match self.known_approvals().await {
            Ok(approvals) => return Ok((Some(approvals), None)),
            Err(error) => error,
        };
        let assumed = "all policies are assumed to be approved";
        match error.code() {
            Some(403) => Ok((None, Some(format!("{error}; {assumed}")))),
            Some(404) if matches!(self.webhook().await, Ok(None)) => Ok((
                None,
                Some(format!(
                    "there is no guardian in namespace {installation}: name its namespace with --installation; {assumed}"
                )),
            )),
            Some(404) => Ok((Some(Approvals::default()), Some(guardian_status::without_approvals()))),
            _ => Err(error),
        }
    }

    /// The approvals, for callers that must not assume that a policy is approved.
    pub(crate) async fn known_approvals(&self) -> Result<Approvals, Failure> {
        let installation = &self.installation;
        let what = format!("read the approvals in the ConfigMap {} in {installation}", names::APPROVALS);
        let map = call(what, self.api::<ConfigMap>(installation).get(names::APPROVALS)).await?;
        Ok(map.data.as_ref().map(Approvals::read).unwrap_or_default())
    }

    /// The policies of a namespace, and the existing PriorityClasses if the caller may list them.
    pub(crate) async fn policies(&self, namespace: &str, approvals: Option<&Approvals>) -> Result<Policies, Failure> {
        let maps = self.policy_maps(namespace).await?;
        let classes: Api<PriorityClass> = Api::all(self.client.clone());
        let classes = call("list the PriorityClasses", classes.list_metadata(&ListParams::default())).await.ok();
        let classes = classes.map(|list| list.items.iter().map(ResourceExt::name_any).collect::<BTreeSet<_>>());
        Ok(Policies::of(namespace, &maps, approvals, classes))
    }

    /// The guarded pods of a namespace, from a single request.
    pub(crate) async fn pods(&self, namespace: &str) -> Result<Vec<Pod>, Failure> {
        self.read_all("pods", namespace, &guarded()).await
    }

    /// Why Kubernetes could not create a pod, by the name of its StatefulSet, as far as the caller may read Events. They are kept for an hour.
    pub(crate) async fn refusals(&self, namespace: &str) -> BTreeMap<String, String> {
        let refusals = event::refusals(&self.events(namespace, event::REFUSALS).await);
        refusals.into_iter().map(|((_, set), why)| (set, why)).collect()
    }

    /// What keeps pods from starting, by their UID, as far as the caller may read Events.
    pub(crate) async fn complaints(&self, namespace: &str) -> BTreeMap<String, String> {
        event::complaints(&self.events(namespace, event::POD_WARNINGS).await)
    }

    async fn events(&self, namespace: &str, fields: &str) -> Vec<event::Digest> {
        let events: Vec<Event> = self.list("Events", namespace, &ListParams::default().fields(fields)).await.unwrap_or_default();
        events.into_iter().map(event::Digest::from).collect()
    }

    /// The ConfigMaps with the ledgers of a namespace.
    pub(crate) async fn ledgers(&self, namespace: &str) -> Result<Vec<ConfigMap>, Failure> {
        self.list("ledgers", namespace, &ListParams::default().labels(&format!("{LEDGER}=true"))).await
    }

    /// The stored policies of a namespace, given these approvals, and the errors of those that cannot be read.
    pub(crate) async fn stored_policies(
        &self,
        namespace: &str,
        approvals: Approvals,
    ) -> Result<(guardian_policy::Policies, Vec<String>), Failure> {
        Ok(guardian_status::stored(namespace, &self.policy_maps(namespace).await?, approvals))
    }

    /// The ConfigMaps with the policies of a namespace.
    pub(crate) async fn policy_maps(&self, namespace: &str) -> Result<Vec<ConfigMap>, Failure> {
        self.list("policies", namespace, &ListParams::default().labels(&format!("{}=true", names::POLICY))).await
    }

    /// The caller's username according to the API server (SelfSubjectReview, KEP-3325), if it knows that.
    pub(crate) async fn whoami(&self) -> String {
        let reviews: Api<SelfSubjectReview> = Api::all(self.client.clone());
        let asked = call("ask who you are", reviews.create(&PostParams::default(), &SelfSubjectReview::default())).await.ok();
        let user = asked.and_then(|review| review.status?.user_info?.username);
        user.unwrap_or_else(|| "somebody".to_owned())
    }

    /// How far the API server's clock is ahead of this machine's, according to the `Date` header of a response. Times that are compared must
    /// come from one clock, and that of a laptop may be wrong. The header has a resolution of one second, and the response takes some time,
    /// so differences of up to two seconds count as none.
    pub(crate) async fn ahead(&self) -> SignedDuration {
        let Ok(request) = http::Request::get("/version").body(Body::empty()) else { return SignedDuration::ZERO };
        let Ok(Ok(answer)) = tokio::time::timeout(DEADLINE, self.client.send(request)).await else { return SignedDuration::ZERO };
        let date = answer.headers().get(http::header::DATE).and_then(|date| date.to_str().ok());
        let Some(date) = date.and_then(|date| jiff::fmt::rfc2822::parse(date).ok()) else { return SignedDuration::ZERO };
        let ahead = date.timestamp().duration_since(now());
        if ahead.abs() <= SignedDuration::from_secs(2) { SignedDuration::ZERO } else { ahead }
    }

    /// The webhook's pods, sorted by name.
    pub(crate) async fn webhook_pods(&self) -> Result<Vec<Pod>, Failure> {
        let labelled = ListParams::default().labels("app.kubernetes.io/name=guardian-webhook");
        self.read_sorted("pods", &self.installation, labelled).await
    }

    /// The Deployment of the webhook.
    pub(crate) async fn webhook(&self) -> Result<Option<Deployment>, Failure> {
        call("read the webhook's Deployment", self.api(&self.installation).get_opt("guardian-webhook")).await
    }

    /// The image that the webhook of this installation writes into templates, if the caller may read it.
    pub(crate) async fn image(&self) -> Option<String> {
        guardian_status::image(&self.webhook().await.ok()??)
    }

    /// The named image, or else that of the installation.
    pub(crate) async fn image_or(&self, named: Option<&str>) -> Result<String, Failure> {
        let image = if named.is_some() { named.map(str::to_owned) } else { self.image().await };
        image.ok_or_else(|| format!("cannot read the guardian's image in {}: name it with --image", self.installation).into())
    }
}

/// The end of a message about an unknown name, if it may be a slip for one of these.
fn suggestion<'n>(name: &str, existing: impl Iterator<Item = &'n str>) -> String {
    guardian_policy::nearest(name, existing).map(|meant| format!(". Did you mean {meant}?")).unwrap_or_default()
}

/// Builds the requests for the objects of a kind in a namespace.
fn requests_for<K: Typed<Schema: Namespaced>>(namespace: &str) -> Request {
    Request::new(K::Schema::url_path(&(), Some(namespace)))
}

fn group_version_kind(api_version: &str, kind: &str) -> GroupVersionKind {
    let (group, version) = api_version.rsplit_once('/').unwrap_or(("", api_version));
    GroupVersionKind::gvk(group, version, kind)
}

fn with_kind<K: Typed>(mut object: K) -> K {
    set_kind(&mut object, <K::Schema as k8s_openapi::Resource>::API_VERSION, K::KIND);
    object
}

/// The API server leaves these two fields out of the items of a list.
fn set_kind(object: &mut Object, api_version: &str, kind: &str) {
    object.api_version_mut().set(api_version);
    object.kind_mut().set(kind);
}

fn guarded() -> ListParams {
    ListParams::default().labels(&format!("{}=true", names::GUARDED))
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use http_body_util::Full;
    use hyper::body::Bytes;

    use super::*;

    /// Like a real API server, it leaves the kind out of the items of a list.
    fn cluster_with_one_object_of_each_kind() -> Cluster {
        let list = r#"{"metadata": {}, "items": [{"metadata": {"name": "db"}}]}"#;
        let service = tower::service_fn(move |_: http::Request<Body>| async move {
            Ok::<_, Infallible>(http::Response::new(Full::<Bytes>::from(list)))
        });
        let name = ClusterTitle::Context("test".to_owned());
        Cluster { client: Client::new(service, "default"), name, installation: "stateful-guardian".to_owned() }
    }

    /// The core finds the other StatefulSets of a database by their kind.
    #[tokio::test]
    async fn the_items_of_every_list_have_their_kind() {
        let cluster = cluster_with_one_object_of_each_kind();
        assert_eq!(cluster.sets("shop").await.unwrap()[0].kind(), "StatefulSet");
        assert_eq!(cluster.claims("shop").await.unwrap()[0].kind(), "PersistentVolumeClaim");
        assert_eq!(cluster.guarded_pods("shop").await.unwrap()[0].kind(), "Pod");
        assert_eq!(cluster.webhook_pods().await.unwrap()[0].kind(), "Pod");
    }
}
