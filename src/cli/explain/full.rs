//! `guardian explain --full`: policies with all that their `from` stands for.

use std::io::{self, Write as _};

use guardian_objects::yaml;
use serde_json::json;

use super::Args;
use crate::ops::explain;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

pub(super) fn print(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let maps = match &args.set {
        Some(set) => Vec::from_iter(connection.run(async |cluster| {
            explain::policy_of(&cluster, &cluster.namespace_or_default(args.namespace.as_deref()), set).await
        })?),
        None => explain::policies_in(if args.policy.is_empty() { &args.files } else { &args.policy })?,
    };
    if maps.is_empty() {
        return Err("there is no policy: it is a ConfigMap with the label stateful-guardian.io/policy: \"true\"".into());
    }
    if args.condensed {
        let named = maps.iter().filter_map(|map| map.metadata.name.as_ref().zip(map.data.as_ref()));
        let texts: Vec<String> =
            named.map(|(name, data)| format!("Policy {name}\n\n{}", guardian_policy::condensed(data))).collect();
        return Ok(io::stdout().lock().write_all(texts.join("\n").as_bytes())?);
    }
    let texts = maps.iter().map(|map| yaml::text(&json!(map))).collect::<Result<Vec<_>, _>>()?;
    Ok(args.output.print(
        |out| out.write_all(texts.join("---\n").as_bytes()),
        || json!({"apiVersion": "v1", "kind": "List", "items": maps}),
    )?)
}
