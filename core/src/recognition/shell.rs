//! Images that are known to have no shell.

use serde_json::Value;

use crate::kubernetes::{list, text};

/// Whether the image of a container has no `/bin/sh`.
#[must_use]
pub fn lacks_shell(container: &Value) -> bool {
    let image = text(container, "/image").split('@').next().unwrap_or_default();
    let (repository, tag) = image.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((image, "latest"));
    let is = |name: &str| repository == name || repository.ends_with(&format!("/{name}"));
    let is_etcd = (is("coreos/etcd") || is("etcd-development/etcd")) && !is_etcd_with_shell(tag);
    let is_nats = (repository == "nats" || is("library/nats") || is("docker.io/nats")) && !tag.contains("alpine");
    (is_etcd || is_nats || tag.contains("distroless") || tag.contains("scratch")) && !uses_shell(container)
}

/// etcd's images became distroless with 3.4.23 and 3.5.7.
fn is_etcd_with_shell(tag: &str) -> bool {
    let numbers: Vec<u32> = tag.trim_start_matches('v').split(['.', '-']).map_while(|number| number.parse().ok()).collect();
    matches!(numbers[..], [3, ..=3, ..] | [3, 4, ..=22] | [3, 5, ..=6])
}

/// A mirror can have another image under the same name. If the container runs a shell, it has one.
fn uses_shell(container: &Value) -> bool {
    let commands = ["/command", "/readinessProbe/exec/command", "/livenessProbe/exec/command"];
    let mut programs = commands.iter().filter_map(|command| list(container, command).first()?.as_str());
    programs.any(|program| program.ends_with(".sh") || ["sh", "bash"].contains(&program.rsplit('/').next().unwrap_or_default()))
}
