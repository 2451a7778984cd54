//! What a pod template says about the data of its server, and which templates the webhook admits during an exchange.

use std::collections::BTreeSet;

use guardian_objects::{Container, Mount, StatefulSet, names, sha256};
use jiff::Timestamp;
use serde_json::json;

use super::volumes::{ANY_ORDINAL, Server};
use crate::ledger::{DataFolders, Exchange, ExchangeStage, SetLayout, SideName};
use crate::recognition;
use crate::stored_sentences::backups::image_in_layout;

/// The image, user, data folder and mounts of a server. It leaves out the registry, which another webhook may rewrite. Ledgers store
/// this text and compare it, so its form is a released format.
pub(crate) fn layout_text(set: &StatefulSet, container: &str) -> String {
    let server = set.pod_spec().container(container);
    let user = set.pod_spec().user_of(container).map(|user| format!("user {user}"));
    let folder = recognition::named_folder(server).map(|folder| format!("data in {folder}"));
    let describe = |mount: &Mount| {
        let source =
            format!("{}/{}{}", set.claim_of(mount.volume(), ANY_ORDINAL)?, mount.sub_path(), mount.sub_path_expression());
        Some(format!("PVC {} at {}", source.trim_end_matches('/'), mount.path()))
    };
    let mut mounts: Vec<String> = server.mounts().iter().filter_map(describe).collect();
    mounts.sort();
    [image(server)].into_iter().chain(user).chain(folder).chain(mounts).collect::<Vec<_>>().join(", ")
}

/// The first words of a layout.
fn image(container: &Container) -> String {
    format!("image {}:{}", container.image_name(), container.image_tag())
}

/// Describes a StatefulSet, whether it is rendered or stored.
#[must_use]
pub fn set_layout(set: &StatefulSet, container: &str) -> SetLayout {
    let server = Server::of(set, container).container();
    let variables: BTreeSet<_> =
        server.env().iter().map(|variable| (variable.name(), variable.value().unwrap_or_default())).collect();
    let settings = json!([server.command_as_written(), server.args_as_written(), variables]);
    SetLayout {
        name: set.name().to_owned(),
        container: container.to_owned(),
        ordinals: set.ordinals(),
        layout: layout_text(set, container),
        settings: sha256::digits([settings.to_string()], 4),
    }
}

impl SetLayout {
    /// The word `image` with the name and the tag of the server's image.
    pub(super) fn image(&self) -> &str {
        image_in_layout(&self.layout)
    }
}

impl Exchange {
    /// Adds a StatefulSet with its [data folders](super::data_folders) to a side. The one with the primary has to be the first.
    pub fn add_server(&mut self, side: SideName, server: Server<'_>, folders: DataFolders) {
        let mut with_data = server.claim_mounts(ANY_ORDINAL);
        with_data.retain(|(_, claim)| folders.contains_key(claim));
        let claims_of = |ordinal| with_data.iter().filter_map(move |(mount, _)| server.set.claim_of(mount.volume(), ordinal));
        self.side_mut(side).claims.extend(server.set.ordinals().flat_map(claims_of));
        self.side_mut(side).sets.push(set_layout(server.set, server.container));
        let data_folders = self.data_folders.get_or_insert_default();
        for (claim, paths) in folders {
            data_folders.entry(claim).or_default().extend(paths);
        }
    }

    /// Why these StatefulSets are not those of a side, as a clause. `None` means that they are.
    #[must_use]
    pub fn mismatch(&self, side: SideName, sets: &[StatefulSet]) -> Option<String> {
        let find = |name: &str| sets.iter().find(|set| set.name() == name && !set.is_deleted());
        let own = self.side(side);
        let other = self.side(side.other());
        let of_own = own.sets.iter().find_map(|wanted| {
            let name = &wanted.name;
            let Some(set) = find(name) else { return Some(format!("StatefulSet {name} does not exist")) };
            let found = set_layout(set, &wanted.container);
            // If only the settings tell the sides apart, as with another locale, they count too.
            let needs_settings = self.kind().changes_release()
                && other.layout_of(name).is_some_and(|other| other.layout == wanted.layout && other.settings != wanted.settings);
            if let Some(former) = self.former_image_of_hook(set, &wanted.container) {
                Some(format!(
                    "the init container {} of StatefulSet {name} still has the {former}, because the webhook has missed the change. Any \
                     further change of the pod template corrects that, such as `kubectl rollout restart -n {} statefulset {name}`",
                    names::INIT_HOOK,
                    set.namespace()
                ))
            } else if name == own.primary() && (found.ordinals.is_empty() || found.ordinals.start != wanted.ordinals.start) {
                Some(format!("StatefulSet {name} has no pod with the ordinal {}", wanted.ordinals.start))
            } else if self.kind().changes_release() && found.layout != wanted.layout {
                Some(format!("StatefulSet {name} has yet to get {}", wanted.layout))
            } else {
                (needs_settings && found.settings != wanted.settings)
                    .then(|| format!("the server of StatefulSet {name} has other arguments or variables"))
            }
        });
        // Its pods would start again when they are released, and take writes that the other side never gets.
        let stays = |layout: &&SetLayout| own.layout_of(&layout.name).is_none() && find(&layout.name).is_some_and(has_pods);
        of_own.or_else(|| {
            other.sets.iter().find(stays).map(|layout| format!("StatefulSet {} is not deleted or scaled to 0", layout.name))
        })
    }

    /// The image of the `init` hook, if that is of one side and the server's is not. The hook would then refuse the server's files.
    fn former_image_of_hook(&self, set: &StatefulSet, container: &str) -> Option<String> {
        let hook = set.pod_spec().init_containers().iter().find(|init| init.name() == names::INIT_HOOK).map(image)?;
        let mut layouts = [&self.old, &self.new].into_iter().filter_map(|side| side.layout_of(set.name()));
        let is_of_a_side = layouts.any(|layout| layout.image() == hook);
        (is_of_a_side && hook != image(Server::of(set, container).container())).then_some(hook)
    }

    /// The side that has this StatefulSet with its present template. If both have it, that is the one in place.
    pub(crate) fn side_of(&self, set: &StatefulSet) -> Option<SideName> {
        let has = |side: &SideName| {
            self.side(*side).layout_of(set.name()).is_some_and(|layout| layout.layout == layout_text(set, &layout.container))
        };
        let has_settings = |side: &SideName| {
            self.side(*side).layout_of(set.name()).is_some_and(|own| own.settings == set_layout(set, &own.container).settings)
        };
        let mut fitting = [self.side_on_volumes(), self.side_on_volumes().other()].into_iter().filter(has);
        fitting.clone().find(has_settings).or_else(|| fitting.next())
    }

    /// Whether the webhook admits a template although the files in place do not fit it. No pod can start with it meanwhile.
    pub(crate) fn admits(&self, set: &StatefulSet, now: Timestamp) -> bool {
        self.side_of(set).is_some_and(|side| {
            self.parks() || self.stage == ExchangeStage::Awaiting && (now < self.until || side == self.side_on_volumes())
        })
    }
}

fn has_pods(set: &StatefulSet) -> bool {
    set.replicas() > 0
}
