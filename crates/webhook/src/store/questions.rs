//! Questions that a review raises, and that the known facts do not answer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::try_join_all;
use guardian_admission::{Author, ClusterFacts, Limits, Members, Question, Review, StoredObject, sync_lease};
use guardian_cluster::{ledger, limits, policies};
use guardian_ledger::announcement::{self, Announcement};
use guardian_ledger::{NAME_PREFIX, State, name_for};
use guardian_objects::{Object, names};
use guardian_policy::Policies;
use k8s_openapi::api::authorization::v1::{ResourceAttributes, SubjectAccessReview, SubjectAccessReviewSpec};
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use k8s_openapi::api::scheduling::v1::PriorityClass;
use kube::api::{ListParams, PostParams};
use kube::{Api, ResourceExt as _};
use serde_json::json;
use tokio::time::{Instant, timeout_at};

use super::Store;
use super::objects::{SlimPod, SlimSet, is_name, known};

/// An API server needs a moment to notice a new RoleBinding.
const BINDING_NOTICED: Duration = Duration::from_millis(500);

impl Store {
    /// Whether the API server says that the controller may not run hooks in a namespace. Without an answer, it is assumed that it may.
    pub(crate) async fn lacks_binding(&self, namespace: &str, deadline: Instant) -> bool {
        let user = format!("system:serviceaccount:{}:guardian-controller", self.installation);
        let groups = vec!["system:serviceaccounts".to_owned(), format!("system:serviceaccounts:{}", self.installation)];
        let question = may_exec(Author { user, groups, ..Author::default() }, namespace);
        let api: Api<SubjectAccessReview> = Api::all(self.client.clone());
        let is_denied = async || {
            let answer = api.create(&PostParams::default(), &question).await;
            answer.is_ok_and(|answer| answer.status.is_some_and(|status| !status.allowed))
        };
        let stays_denied = async {
            if !is_denied().await {
                return false;
            }
            tokio::time::sleep(BINDING_NOTICED).await;
            is_denied().await
        };
        timeout_at(deadline, stays_denied).await.unwrap_or(false)
    }

    /// Asks the API server a question that a review has raised, and returns `facts` with the answer; `None` if it does not help or
    /// is not there by `deadline`. For the questions on which a guarded update or a refusal depends, the facts say if the API server is overloaded.
    pub async fn ask(
        &self,
        question: &Question,
        review: &Review<'_>,
        facts: &ClusterFacts,
        deadline: Instant,
    ) -> Option<ClusterFacts> {
        let namespace = review.namespace.as_ref();
        if !is_name(namespace) {
            return None;
        }
        let mut facts = facts.clone();
        let answer = async {
            match question {
                Question::Policies => Ok(add_policies(&mut facts, namespace, Option::as_ref(&*self.policies(namespace).await))),
                Question::PoliciesAndLimits => {
                    let (policies, limits) = tokio::join!(self.policies(namespace), self.limits(namespace));
                    add_policies(&mut facts, namespace, Option::as_ref(&policies));
                    facts.limits.insert(namespace.to_owned(), limits);
                    Ok(true)
                }
                Question::MayExec => {
                    let author = review.author().map_err(kube::Error::SerdeError)?;
                    let api: Api<SubjectAccessReview> = Api::all(self.client.clone());
                    let answer = api.create(&PostParams::default(), &may_exec(author, namespace)).await?;
                    facts.may_exec = answer.status.map(|status| status.allowed);
                    Ok(facts.may_exec.is_some())
                }
                Question::PriorityClass(name) => {
                    let api: Api<PriorityClass> = Api::all(self.client.clone());
                    let found = api.get_metadata_opt(name).await?.is_some();
                    facts.priority_classes.get_or_insert_default().insert(name.clone());
                    Ok(found)
                }
                Question::Limits => {
                    facts.limits.insert(namespace.to_owned(), self.limits(namespace).await);
                    Ok(true)
                }
                Question::Set(name) => {
                    let api: Api<SlimSet> = Api::namespaced(self.client.clone(), namespace);
                    let found = if is_name(name) { api.get_opt(name).await? } else { None };
                    let found = found.map(SlimSet::known);
                    let sets = facts.sets.entry(namespace.to_owned()).or_default();
                    Ok(found.map(|set| sets.insert(name.clone(), set)).is_some())
                }
                Question::Claimant => {
                    let Some((volume, name, set)) = self.claimant(namespace, &review.name).await? else { return Ok(false) };
                    facts.sets.entry(namespace.to_owned()).or_default().insert(name.to_owned(), set.known());
                    facts.claimant = Some((volume.to_owned(), name.to_owned()));
                    Ok(true)
                }
                Question::Pod(name) => {
                    let api: Api<SlimPod> = Api::namespaced(self.client.clone(), namespace);
                    let found = if is_name(name) { api.get_opt(name).await? } else { None };
                    let pods = facts.pods.entry(namespace.to_owned()).or_default();
                    Ok(found.map(|pod| pods.insert(name.clone(), pod.into())).is_some())
                }
                Question::Wait(lease) => {
                    let (began, setback) = self.wait(lease).await?.unzip();
                    facts.waits.insert(lease.clone(), began);
                    facts.setbacks.extend(setback.flatten().map(|setback| (lease.clone(), setback)));
                    Ok(true)
                }
                Question::Members(set) => {
                    let known = facts.sets.get(namespace).and_then(|sets| sets.get(set));
                    let Some(selector) = known.map(|known| known.selector.as_str()).filter(|selector| !selector.is_empty())
                    else {
                        return Ok(false);
                    };
                    facts.members = self.members(namespace, set, selector).await?;
                    Ok(facts.members.is_some())
                }
                Question::Group(group) => self.add_group(namespace, group, &mut facts).await.map(|()| true),
                Question::Revisions => {
                    facts.revisions = self.revisions(review).await?;
                    Ok(facts.revisions.is_some())
                }
                Question::Ledger(set) => {
                    facts.ledger = Some(self.ledger(namespace, set).await?.unwrap_or_default());
                    Ok(true)
                }
                Question::ConfigMaps(names) => {
                    facts.config_maps = Some(self.config_maps(namespace, names).await?.into());
                    Ok(true)
                }
                Question::Surroundings => {
                    facts.surroundings = self.surroundings(review).await?;
                    Ok(facts.surroundings.is_some())
                }
                Question::Protection => {
                    let ledgers: Api<ConfigMap> = Api::namespaced(self.client.clone(), namespace);
                    let found = ledgers.list_metadata(&ListParams::default().labels(ledger::PROTECTS)).await?;
                    let set = |name: String| name.strip_prefix(NAME_PREFIX).map(str::to_owned);
                    facts.protecting = Some(found.items.iter().filter_map(|map| set(map.name_any())).collect());
                    Ok(true)
                }
                Question::OldCronJobs => {
                    facts.sets_with_old_cron_jobs = Some(self.sets_with_old_cron_jobs(namespace).await?);
                    Ok(true)
                }
                Question::Controller => {
                    facts.controller = self.controller().await?;
                    Ok(facts.controller.is_some())
                }
                Question::Namespace => {
                    let api: Api<Namespace> = Api::all(self.client.clone());
                    let found = api.get_metadata_opt(namespace).await?.map(|namespace| known(namespace.metadata));
                    Ok(found.map(|known| facts.namespaces.insert(namespace.to_owned(), known)).is_some())
                }
            }
        };
        let is_api_overloaded = match timeout_at(deadline, answer).await {
            Ok(Ok(helps)) => return helps.then_some(facts),
            Ok(Err(error)) => {
                let error: kube::Error = error;
                tracing::warn!(namespace, ?question, %error, "the API server does not answer a question");
                // A refusal, such as for a missing permission, would last, and must not stop updates for good.
                !matches!(error, kube::Error::Api(status) if status.code < 500 && status.code != 429)
            }
            Err(_) => {
                tracing::warn!(namespace, ?question, "no answer to a question in time");
                true
            }
        };
        let is_decisive =
            matches!(question, Question::Set(_) | Question::Controller | Question::Ledger(_) | Question::Surroundings);
        (is_api_overloaded && is_decisive).then_some(ClusterFacts { is_api_overloaded, ..facts })
    }

    async fn policies(&self, namespace: &str) -> Arc<Option<(Policies, bool)>> {
        self.policy_reads.get(namespace, Box::pin(self.read_policies(namespace))).await
    }

    async fn limits(&self, namespace: &str) -> Limits {
        Limits::clone(&*self.limit_reads.get(namespace, Box::pin(self.read_limits(namespace))).await)
    }

    async fn read_policies(&self, namespace: &str) -> Option<(Policies, bool)> {
        let api = Api::<ConfigMap>::namespaced(self.client.clone(), namespace);
        let labelled = ListParams::default().labels(&format!("{}=true", names::POLICY));
        let found = tokio::try_join!(api.list(&labelled), self.changed_approvals());
        let (maps, approvals) =
            found.inspect_err(|error| tracing::warn!(namespace, %error, "the policies could not be read again")).ok()?;
        let mut known = self.with_watched(|watched| watched.known().only(namespace));
        known.retain(|_, name| maps.items.iter().any(|map| map.name_any() == name));
        if let Some(approvals) = approvals {
            known.approve(policies::approvals(&self.with_watched(|watched| watched.whole(approvals))));
        }
        for map in &maps.items {
            policies::put(&mut known, map);
        }
        Some((known, !maps.items.is_empty()))
    }

    /// The approvals, unless the watch has reported this version. They are those of all namespaces, and rarely change.
    async fn changed_approvals(&self) -> kube::Result<Option<ConfigMap>> {
        let api = self.approvals();
        match api.get_metadata_opt(names::APPROVALS).await? {
            Some(stored) if !self.with_watched(|watched| watched.has_approvals_of(&stored.metadata)) => {
                api.get_opt(names::APPROVALS).await
            }
            _ => Ok(None),
        }
    }

    /// Without an answer, the limits are unknown, and later questions are still worth asking.
    async fn read_limits(&self, namespace: &str) -> Limits {
        limits::read(&self.client, namespace).await.unwrap_or_else(|error| {
            tracing::warn!(namespace, %error, "LimitRanges and ResourceQuotas are unknown");
            Limits::default()
        })
    }

    /// Splits the name of a PVC, `VOLUME-SET-ORDINAL`, and reads its StatefulSet. Both names may contain dashes.
    async fn claimant<'n>(&self, namespace: &str, claim: &'n str) -> kube::Result<Option<(&'n str, &'n str, SlimSet)>> {
        let api: Api<SlimSet> = Api::namespaced(self.client.clone(), namespace);
        let Some((both, _)) = names::set_and_ordinal(claim) else { return Ok(None) };
        for (at, _) in both.match_indices('-') {
            if let (Some(volume), Some(name)) = (both.get(..at), both.get(at + 1..))
                && is_name(name)
                && let Some(set) = api.get_opt(name).await?.filter(|set| set.has_volume(volume))
            {
                return Ok(Some((volume, name, set)));
            }
        }
        Ok(None)
    }

    /// Adds the StatefulSets of a group, and the waits of their pods. The waits are read last, so that none is missed that began before a pod was seen.
    async fn add_group(&self, namespace: &str, group: &str, facts: &mut ClusterFacts) -> kube::Result<()> {
        let api: Api<SlimSet> = Api::namespaced(self.client.clone(), namespace);
        let sets = api.list(&ListParams::default()).await?.items.into_iter().map(|set| (set.name_any(), set.known()));
        let with_members = async |(name, set): (String, StoredObject)| {
            let members = self.members(namespace, &name, &set.selector).await?;
            Ok::<_, kube::Error>((name, (set, members.unwrap_or_default())))
        };
        let of_group = sets.filter(|(name, set)| facts.is_in_group(namespace, name, set, group));
        let sets: BTreeMap<_, _> = try_join_all(of_group.map(with_members).collect::<Vec<_>>()).await?.into_iter().collect();
        let leases: Vec<String> =
            sets.values().flat_map(|(_, members)| members.pods.values()).map(|pod| sync_lease(&pod.uid)).collect();
        let waits = try_join_all(leases.iter().map(|lease| self.wait(lease)).collect::<Vec<_>>()).await?;
        facts.waits.extend(leases.into_iter().zip(waits.into_iter().map(|wait| wait.map(|(began, _)| began))));
        facts.group = Some(sets);
        Ok(())
    }

    /// The StatefulSets whose schedule of backups was announced by 0.4.0 or an earlier release.
    async fn sets_with_old_cron_jobs(&self, namespace: &str) -> kube::Result<BTreeMap<String, StoredObject>> {
        let maps: Api<ConfigMap> = Api::namespaced(self.client.clone(), namespace);
        let mut announcements = maps.list(&ListParams::default().labels(&format!("{}=true", announcement::LABEL))).await?.items;
        announcements.retain(|map| Announcement::read(&map.data).is_some_and(|announced| announced.is_of_0_4()));
        if announcements.is_empty() {
            return Ok(BTreeMap::new());
        }
        let old: BTreeSet<&str> =
            announcements.iter().filter_map(|map| announcement::set_of(map.metadata.name.as_ref()?)).collect();
        let sets: Api<SlimSet> = Api::namespaced(self.client.clone(), namespace);
        let all = sets.list(&ListParams::default()).await?.items.into_iter().map(|set| (set.name_any(), set.known()));
        Ok(all.filter(|(name, _)| old.contains(name.as_str())).collect())
    }

    /// The pods of a StatefulSet, and what its ledger says; `None` if it has none that can be read.
    async fn members(&self, namespace: &str, set: &str, selector: &str) -> kube::Result<Option<Members>> {
        let pods: Api<SlimPod> = Api::namespaced(self.client.clone(), namespace);
        let selected = ListParams::default().labels(selector);
        let (pods, ledger) = tokio::try_join!(pods.list(&selected), self.ledger(namespace, set))?;
        let ordinal = |pod: &SlimPod| pod.name_any().strip_prefix(set)?.strip_prefix('-')?.parse::<u32>().ok();
        let pods = pods.items.into_iter().filter_map(|pod| Some((ordinal(&pod)?, pod.into()))).collect();
        Ok(ledger.map(|ledger| Members { pods, ledger }))
    }

    /// Those of these ConfigMaps that exist.
    async fn config_maps(&self, namespace: &str, names: &[String]) -> kube::Result<Vec<Object>> {
        let api: Api<ConfigMap> = Api::namespaced(self.client.clone(), namespace);
        let mut found = Vec::new();
        for name in names.iter().filter(|name| is_name(name)) {
            let maps = api.list(&ListParams::default().fields(&format!("metadata.name={name}"))).await?;
            let as_object =
                |map: ConfigMap| json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": map.data});
            found.extend(maps.into_iter().map(as_object).map(Object::from_json));
        }
        Ok(found)
    }

    /// What the ledger of a StatefulSet says; `None` if it has none that can be read.
    async fn ledger(&self, namespace: &str, set: &str) -> kube::Result<Option<Arc<State>>> {
        let ledgers: Api<ConfigMap> = Api::namespaced(self.client.clone(), namespace);
        // The webhook may list ConfigMaps, but not get them.
        let own = ListParams::default().fields(&format!("metadata.name={}", name_for(set)));
        Ok(ledgers.list(&own).await?.items.iter().find_map(|map| ledger::read(map).ok()).map(|ledger| Arc::new(ledger.state)))
    }
}

/// Replaces the policies of a namespace by those that were read. Returns whether the review is worth judging again.
fn add_policies(facts: &mut ClusterFacts, namespace: &str, read: Option<&(Policies, bool)>) -> bool {
    facts.policies_asked = true;
    // Without the answer, later questions are still worth asking.
    let Some((known, has_maps)) = read else { return true };
    let helps = *has_maps || facts.policies.contains_key(namespace);
    (facts.policies, facts.waiting, facts.unreadable) = (known.in_force(), known.waiting(), known.unreadable());
    helps
}

/// Asks whether `author` may run commands in pods of `namespace`.
fn may_exec(author: Author, namespace: &str) -> SubjectAccessReview {
    let attributes = ResourceAttributes {
        namespace: Some(namespace.to_owned()),
        verb: Some("create".to_owned()),
        resource: Some("pods".to_owned()),
        subresource: Some("exec".to_owned()),
        ..ResourceAttributes::default()
    };
    let spec = SubjectAccessReviewSpec {
        resource_attributes: Some(attributes),
        user: Some(author.user),
        uid: author.uid,
        groups: Some(author.groups),
        extra: Some(author.extra),
        ..SubjectAccessReviewSpec::default()
    };
    SubjectAccessReview { spec, ..SubjectAccessReview::default() }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn all_that_is_known_of_the_author_goes_into_the_question_about_him() {
        let review = r#"{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","request":{"uid":"u","operation":"CREATE",
            "kind":{"group":"","version":"v1","kind":"ConfigMap"},
            "userInfo":{"username":"ann","uid":"7","groups":["dev"],"extra":{"scopes":["a","b"]}}}}"#;
        let author = Review::parse(review).unwrap().author().unwrap();
        let question = serde_json::to_value(may_exec(author, "shop")).unwrap();
        let expected = json!({
            "user": "ann", "uid": "7", "groups": ["dev"], "extra": {"scopes": ["a", "b"]},
            "resourceAttributes": {"namespace": "shop", "verb": "create", "resource": "pods", "subresource": "exec"},
        });
        assert_eq!(question["spec"], expected);
    }
}
