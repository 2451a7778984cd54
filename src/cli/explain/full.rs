//! `guardian explain --full`: policies with all that their `from` stands for.

use std::io::Write as _;

use guardian_core::kubernetes::{self, texts};
use guardian_core::policy::{self, Policy};
use guardian_core::yaml;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::Args;
use crate::ops::cluster::Cluster;
use crate::ops::connection::Connection;
use crate::ops::failure::Failure;
use crate::ops::manifests::{self, Found, stored};

pub(super) fn print(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let maps = match &args.set {
        Some(set) => connection.run(async |cluster| of_set(&cluster, args, set).await)?,
        None => {
            let documents = manifests::read(if args.policy.is_empty() { &args.files } else { &args.policy })?;
            let policies = documents.iter().filter(|document| matches!(document.policy(), Some(Found::Policy(_))));
            policies.map(|document| stored(&document.value)).collect()
        }
    };
    if maps.is_empty() {
        return Err("there is no policy: it is a ConfigMap with the label stateful-guardian.io/policy: \"true\"".into());
    }
    let maps = maps.iter().map(written_out).collect::<Result<Vec<_>, _>>()?;
    let texts = maps.iter().map(yaml::text).collect::<Result<Vec<_>, _>>().map_err(|error| error.to_string())?;
    Ok(args.output.print(
        |out| out.write_all(texts.join("---\n").as_bytes()),
        || json!({"apiVersion": "v1", "kind": "List", "items": maps}),
    )?)
}

/// The stored policy that selects a StatefulSet, approved or not.
async fn of_set(cluster: &Cluster, args: &Args, set: &str) -> Result<Vec<Value>, Failure> {
    let namespace = cluster.namespace_or_default(args.namespace.as_deref());
    let (set, maps) = (cluster.set(&namespace, set).await?, cluster.policy_maps(&namespace).await?);
    let policies: Vec<Policy> = maps.iter().filter_map(|map| policy::parse(&map.name_any(), map.data.as_ref()?).ok()).collect();
    let chosen = Policy::choose(&policies, &texts(&set, "/metadata/labels"), &texts(&set, "/metadata/annotations"));
    Ok(maps
        .iter()
        .filter(|map| chosen.as_ref().is_some_and(|(policy, _)| policy.name == map.name_any()))
        .map(|map| json!(map))
        .collect())
}

fn written_out(map: &Value) -> Result<Value, Failure> {
    let (name, data) = (kubernetes::name(map), texts(map, "/data"));
    let data = policy::parse(name, &data).and_then(|_| policy::written_out(&data));
    let data = data.map_err(|invalid| format!("policy {name}: {invalid}"))?;
    let mut metadata = json!({"name": name, "labels": map.pointer("/metadata/labels")});
    json_patch::merge(&mut metadata, &json!({"namespace": map.pointer("/metadata/namespace")}));
    Ok(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}))
}
