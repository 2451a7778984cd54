//! Images that are known to lack a shell, or other programs that the built-in policies call.

use std::fmt::{self, Display, Formatter};

use guardian_objects::{Container, Probe};
use guardian_policy::{Policy, WithoutShell};

use super::database::Database;
use super::hardened::Hardened;

const SHELL: &str = "sh";

/// The programs that an image lacks. It is displayed as their list.
pub struct MissingPrograms {
    names: Vec<&'static str>,
    /// The image to use instead, if `inject.shell` cannot add the programs.
    other_image: Option<&'static str>,
    /// Whether the name of the image leaves no doubt that a built-in policy fails in it.
    pub is_certain: bool,
}

impl MissingPrograms {
    pub(crate) fn of(container: &Container) -> Option<Self> {
        let shell = || Self { names: vec![SHELL], other_image: None, is_certain: true };
        Self::of_hardened(container).or_else(|| has_no_shell(container).then(shell))
    }

    /// What is still missing in a pod with this policy.
    pub fn despite(policy: &Policy, container: &Container) -> Option<Self> {
        Self::of(container).filter(|missing| policy.inject.shell.is_none() || missing.other_image.is_some())
    }

    fn of_hardened(container: &Container) -> Option<Self> {
        let image = Hardened::of(container)?;
        let profile = image.profile()?;
        let names: Vec<&str> = profile.lacks.iter().chain(&profile.needs).map(String::as_str).collect();
        let is_contradicted = names.contains(&SHELL) && uses_shell(container);
        let is_certain = !profile.uncertain && image.shows_variant() && !is_contradicted;
        let other_image = (!profile.needs.is_empty()).then_some(profile.instead.as_str());
        (!names.is_empty()).then_some(Self { names, other_image, is_certain })
    }

    /// Whether this program is one of them.
    pub fn includes(&self, program: &str) -> bool {
        self.names.contains(&program)
    }

    /// Whether no built-in policy can work in the image, even with `inject.shell`.
    pub(crate) const fn prevents_guarding(&self) -> bool {
        self.is_certain && self.other_image.is_some()
    }

    /// What the owner can do, as an imperative clause.
    pub fn remedy(&self) -> String {
        match self.other_image {
            Some(image) => format!("use {image}, because `inject.shell` is not enough"),
            None => "write `inject: {shell: \"busybox:1.37-musl\"}` in the policy".to_owned(),
        }
    }
}

impl Display for MissingPrograms {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let names: Vec<&str> = self.names.iter().map(|name| if *name == SHELL { "a shell" } else { name }).collect();
        match names.split_last() {
            Some((last, others)) if !others.is_empty() => write!(f, "{} and {last}", others.join(", ")),
            _ => f.write_str(&names.concat()),
        }
    }
}

/// Whether the image of a container lacks `/bin/sh` or utilities, and `inject.shell` makes up for that.
#[must_use]
pub fn lacks_shell(container: &Container) -> bool {
    MissingPrograms::of(container).is_some_and(|missing| missing.other_image.is_none())
}

fn has_no_shell(container: &Container) -> bool {
    let image = container.image().split('@').next().unwrap_or_default();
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
fn uses_shell(container: &Container) -> bool {
    let probes = [container.readiness_probe(), container.liveness_probe()].into_iter().flatten();
    let mut programs = probes.filter_map(Probe::program).chain(container.program());
    programs.any(|program| program.ends_with(".sh") || ["sh", "bash"].contains(&program.rsplit('/').next().unwrap_or_default()))
}
