//! Deletions in a protected namespace.

use guardian_objects::names;
use serde_json::{Value, json};

use super::{NOW, facts, policy};
use crate::{ClusterFacts, Decision, Question, Review, StoredObject, Verdict, validate};

const PVC: &str = "PersistentVolumeClaim";

fn delete(kind: &str, mut metadata: Value, facts: &ClusterFacts) -> Verdict {
    metadata["name"] = json!("redis");
    let body = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
        "uid": "u", "namespace": "redis", "name": "redis", "operation": "DELETE", "oldObject": {"metadata": metadata},
        "kind": {"group": "", "version": "v1", "kind": kind},
    }});
    validate(&Review::parse(&body.to_string()).unwrap(), facts, NOW)
}

fn known(text: &str, ledgers: &[&str], namespace: StoredObject) -> ClusterFacts {
    let protecting = Some(ledgers.iter().map(ToString::to_string).collect());
    ClusterFacts { protecting, namespaces: [("redis".to_owned(), namespace)].into(), ..facts(Some(&policy(text))) }
}

fn of_helm() -> Value {
    json!({"annotations": {"meta.helm.sh/release-name": "shop"}})
}

fn is_denied(kind: &str, metadata: Value, facts: &ClusterFacts) -> bool {
    matches!(delete(kind, metadata, facts).decision, Decision::Denied { code: 403, .. })
}

#[test]
fn a_policy_or_a_ledger_protects_the_namespace_and_the_pvcs_of_releases() {
    let of_argo = json!({"annotations": {"argocd.argoproj.io/tracking-id": "shop:/PersistentVolumeClaim:redis/redis"}});
    let of_hook = json!({"annotations": {"helm.sh/hook": "pre-install"}});
    let of_template = json!({"labels": {"app.kubernetes.io/instance": "shop", "app.kubernetes.io/managed-by": "Helm"}});
    for (text, ledgers, is_protected) in
        [("protect: {namespace: true}", &[][..], true), ("", &["db"], true), ("protect: {deletion: deny}", &[], false)]
    {
        let facts = known(text, ledgers, StoredObject::default());
        for (kind, metadata) in [("Namespace", json!({})), (PVC, of_helm()), (PVC, of_argo.clone()), (PVC, of_hook.clone())] {
            assert_eq!(is_denied(kind, metadata, &facts), is_protected, "{kind} with {text}");
        }
        assert!(!is_denied(PVC, of_template.clone(), &facts));
    }
}

#[test]
fn an_annotation_or_a_deletion_that_has_begun_allows_it() {
    let (allowed, held) = (json!({names::ALLOW_DELETION: "true"}), json!({names::HOLD: "repair"}));
    let protected = |namespace| known("protect: {namespace: true}", &[], namespace);
    for change in
        [json!({"annotations": allowed}), json!({"annotations": held}), json!({"deletionTimestamp": "2027-01-01T00:00:00Z"})]
    {
        let mut claim = of_helm();
        json_patch::merge(&mut claim, &change);
        assert!(!is_denied(PVC, claim, &protected(StoredObject::default())), "{change}");
        assert!(!is_denied("Namespace", change.clone(), &protected(StoredObject::default())), "{change}");
        let annotations = guardian_test_json::texts(&change, "/annotations");
        let namespace = StoredObject { terminating: annotations.is_empty(), annotations, ..StoredObject::default() };
        assert!(!is_denied(PVC, of_helm(), &protected(namespace)), "{change}");
    }
}

#[test]
fn without_an_answer_the_deletion_is_allowed() {
    for (kind, text, question) in
        [("Namespace", "", Question::Protection), (PVC, "protect: {namespace: true}", Question::Namespace)]
    {
        let verdict = delete(kind, of_helm(), &facts(Some(&policy(text))));
        assert_eq!((verdict.decision, verdict.question), (Decision::Allowed, Some(question)));
    }
}
