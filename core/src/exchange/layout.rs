//! What a pod template says about the data of its server, and which templates the webhook admits during an exchange.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::volumes::{claim_of, places, server};
use crate::kubernetes::{self, StatefulSet, image_name, image_tag, list, name_of, text};
use crate::ledger::{Exchange, ExchangeStage, Part, Side, Toward};
use crate::{names, recognition, sha256};

/// The image, user, data folder and mounts of a server, in words. It leaves out the registry, which another webhook may rewrite.
pub(crate) fn layout(set: &Value, container: &str) -> String {
    let server = server(set, container);
    let user = server.pointer("/securityContext/runAsUser").or(set.pointer("/spec/template/spec/securityContext/runAsUser"));
    let user = user.filter(|user| !user.is_null()).map(|user| format!("user {user}"));
    let folder = recognition::named_folder(server).map(|folder| format!("data in {folder}"));
    let mount = |mount: &Value| {
        let claim = claim_of(set, name_of(mount), "N")?;
        let place = format!("{claim}/{}{}", text(mount, "/subPath"), text(mount, "/subPathExpr"));
        Some(format!("PVC {} at {}", place.trim_end_matches('/'), text(mount, "/mountPath")))
    };
    let mut mounts: Vec<String> = list(server, "/volumeMounts").iter().filter_map(mount).collect();
    mounts.sort();
    [image(server)].into_iter().chain(user).chain(folder).chain(mounts).collect::<Vec<_>>().join(", ")
}

/// The first words of a layout.
fn image(container: &Value) -> String {
    format!("image {}:{}", image_name(container), image_tag(container))
}

/// Describes a StatefulSet, whether it is rendered or stored.
#[must_use]
pub fn part(set: &Value, container: &str) -> Part {
    let server = server(set, container);
    let variables = list(server, "/env").iter().map(|variable| (name_of(variable), text(variable, "/value")));
    let settings = json!([list(server, "/command"), list(server, "/args"), variables.collect::<std::collections::BTreeSet<_>>()]);
    Part {
        name: kubernetes::name(set).to_owned(),
        container: container.to_owned(),
        ordinals: StatefulSet::of(set).ordinals,
        layout: layout(set, container),
        settings: sha256::digits([settings.to_string()], 4),
    }
}

/// Describes a database by its StatefulSets and their containers. The first one has the primary.
///
/// # Errors
/// If its volumes cannot be exchanged.
pub fn side(sets: &[(&Value, &str)], without: &[String]) -> Result<Side, String> {
    let mut side = Side { sets: sets.iter().map(|(set, container)| part(set, container)).collect(), ..Side::default() };
    for ((set, container), part) in sets.iter().zip(&side.sets) {
        for ordinal in part.ordinals.clone() {
            side.claims.extend(places(set, container, ordinal, without)?.into_iter().map(|place| place.claim));
        }
    }
    Ok(side)
}

impl Exchange {
    /// Why these StatefulSets are not those of a side, as a clause. `None` means that they are.
    #[must_use]
    pub fn misfit(&self, side: Toward, sets: &[Value]) -> Option<String> {
        let find = |name: &str| sets.iter().find(|set| kubernetes::name(set) == name && !StatefulSet::of(set).terminating);
        let (own, other) = (self.side(side), self.side(side.other()));
        let of_own = own.sets.iter().find_map(|wanted| {
            let name = &wanted.name;
            let Some(set) = find(name) else { return Some(format!("StatefulSet {name} does not exist")) };
            let found = part(set, &wanted.container);
            // If only the settings tell the sides apart, as with another locale, they count too.
            let needs_settings = self.replay.is_none()
                && other.part(name).is_some_and(|other| other.layout == wanted.layout && other.settings != wanted.settings);
            if let Some(former) = self.former_image_of_hook(set, &wanted.container) {
                Some(format!(
                    "the init container {} of StatefulSet {name} still has the {former}, because the webhook has missed the change. Any \
                     further change of the pod template corrects that, such as `kubectl rollout restart -n {} statefulset {name}`",
                    names::INIT_HOOK,
                    text(set, "/metadata/namespace")
                ))
            } else if name == own.primary() && (found.ordinals.is_empty() || found.ordinals.start != wanted.ordinals.start) {
                Some(format!("StatefulSet {name} has no pod with the ordinal {}", wanted.ordinals.start))
            } else if self.replay.is_none() && found.layout != wanted.layout {
                Some(format!("StatefulSet {name} does not have {}", wanted.layout))
            } else {
                (needs_settings && found.settings != wanted.settings)
                    .then(|| format!("the server of StatefulSet {name} has other arguments or variables"))
            }
        });
        // Its pods would start again when they are released, and take writes that the other side never gets.
        let stays = |part: &&Part| own.part(&part.name).is_none() && find(&part.name).is_some_and(has_pods);
        of_own.or_else(|| {
            other.sets.iter().find(stays).map(|part| format!("StatefulSet {} is not deleted or scaled to 0", part.name))
        })
    }

    /// The image of the `init` hook, if that is of one side and the server's is not. The hook would then refuse the server's files.
    fn former_image_of_hook(&self, set: &Value, container: &str) -> Option<String> {
        let hook =
            list(set, "/spec/template/spec/initContainers").iter().find(|one| name_of(one) == names::INIT_HOOK).map(image)?;
        let mut parts = [&self.old, &self.new].into_iter().filter_map(|side| side.part(kubernetes::name(set)));
        let is_of_a_side = parts.any(|part| part.layout.split(", ").next() == Some(&hook));
        (is_of_a_side && hook != image(server(set, container))).then_some(hook)
    }

    /// The side that has this StatefulSet with its present template. If both have it, that is the one in place.
    pub(crate) fn side_of(&self, set: &Value) -> Option<Toward> {
        let has = |side: &Toward| {
            self.side(*side).part(kubernetes::name(set)).is_some_and(|part| part.layout == layout(set, &part.container))
        };
        let has_settings = |side: &Toward| {
            self.side(*side).part(kubernetes::name(set)).is_some_and(|own| own.settings == part(set, &own.container).settings)
        };
        let mut fitting = [self.present(), self.present().other()].into_iter().filter(has);
        fitting.clone().find(has_settings).or_else(|| fitting.next())
    }

    /// Whether the webhook admits a template although the files in place do not fit it. No pod can start with it meanwhile.
    pub(crate) fn admits(&self, set: &Value, now: Timestamp) -> bool {
        self.side_of(set).is_some_and(|side| {
            self.parks() || self.stage == ExchangeStage::Awaiting && (now < self.until || side == self.present())
        })
    }
}

fn has_pods(set: &Value) -> bool {
    StatefulSet::of(set).replicas() > 0
}
