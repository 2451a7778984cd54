//! Images that are known to have no shell.

use serde_json::Value;

use super::database::Database;
use crate::kubernetes::{list, text};
use crate::policy::WithoutShell;

/// Whether the image of a container has no `/bin/sh`.
#[must_use]
pub fn lacks_shell(container: &Value) -> bool {
    let image = text(container, "/image").split('@').next().unwrap_or_default();
    let (repository, tag) = image.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((image, "latest"));
    let mut known = Database::all().filter_map(|database| database.description.without_shell.as_ref());
    (known.any(|images| includes(images, repository, tag)) || tag.contains("distroless") || tag.contains("scratch"))
        && !uses_shell(container)
}

fn includes(images: &WithoutShell, repository: &str, tag: &str) -> bool {
    let is = |name: &String| repository == name || name.contains('/') && repository.ends_with(&format!("/{name}"));
    images.repositories.iter().any(is)
        && !images.unless_tag_has.as_ref().is_some_and(|word| tag.contains(word))
        && !is_older(&numbers(tag), &images.since)
}

/// Whether a version comes before the entry of its own release series, or else before that of the next one.
fn is_older(version: &[u32], since: &[String]) -> bool {
    let first = since.iter().map(|first| numbers(first)).find(|first| first.get(..2) >= version.get(..2));
    // A tag such as `3.5` names the newest version of its series.
    first.is_some_and(|first| first.iter().zip(version).find(|(first, own)| first != own).is_some_and(|(first, own)| own < first))
}

fn numbers(tag: &str) -> Vec<u32> {
    tag.trim_start_matches('v').split(['.', '-']).map_while(|number| number.parse().ok()).collect()
}

/// A mirror can have another image under the same name. If the container runs a shell, it has one.
fn uses_shell(container: &Value) -> bool {
    let commands = ["/command", "/readinessProbe/exec/command", "/livenessProbe/exec/command"];
    let mut programs = commands.iter().filter_map(|command| list(container, command).first()?.as_str());
    programs.any(|program| program.ends_with(".sh") || ["sh", "bash"].contains(&program.rsplit('/').next().unwrap_or_default()))
}
