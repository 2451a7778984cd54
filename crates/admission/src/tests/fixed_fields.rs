//! Warnings about the fields of a StatefulSet that cannot be changed.

use serde_json::{Value, json};

use super::{ask, body, facts};

#[test]
fn a_warning_names_the_changed_field_and_its_whole_remedy() {
    let claim =
        |name: &str, size: &str| json!({"metadata": {"name": name}, "spec": {"resources": {"requests": {"storage": size}}}});
    let with = |change: Value| {
        let mut claim = claim("data", "10Gi");
        json_patch::merge(&mut claim, &change);
        json!({"volumeClaimTemplates": [claim]})
    };
    let old = json!({"metadata": {"name": "db"}, "spec": {"serviceName": "db", "volumeClaimTemplates": [claim("data", "10Gi")]}});
    for (change, words) in [
        (json!({"volumeClaimTemplates": [claim("data", "20Gi")]}), Some("`volumes: {data: {size: 20Gi}}`")),
        (json!({"volumeClaimTemplates": [claim("data", "5Gi")]}), Some("cannot shrink")),
        (json!({"volumeClaimTemplates": [claim("other", "10Gi")]}), Some("would start empty")),
        (with(json!({"metadata": {"labels": {"chart": "2"}}})), Some("metadata.labels in volumeClaimTemplates")),
        (with(json!({"spec": {"volumeAttributesClassName": "fast"}})), Some("spec.volumeAttributesClassName")),
        (json!({"serviceName": "other"}), Some("spec.serviceName")),
        (json!({"podManagementPolicy": "Parallel"}), Some("spec.podManagementPolicy")),
        (json!({"selector": {"matchLabels": {"app": "db"}}}), Some("spec.selector")),
        (json!({"volumeClaimTemplates": [claim("data", "10240Mi")]}), None),
        (json!({"replicas": 5, "revisionHistoryLimit": 3}), None),
    ] {
        let mut new = old.clone();
        json_patch::merge(&mut new["spec"], &change);
        let warnings = ask(&body("UPDATE", &new.to_string(), &old.to_string()), &facts(None), "guardian:1").warnings;
        assert_eq!(warnings.len(), usize::from(words.is_some()), "{change}: {warnings:?}");
        assert!(
            warnings.iter().zip(words).all(|(warning, words)| warning.contains(words) && !warning.ends_with('…')),
            "{warnings:?}"
        );
    }
}
