//! What a pod template says about the data of its server, and which templates the webhook admits during an exchange.

use std::collections::BTreeSet;

use guardian_ledger::{Exchange, ExchangeStage, ExchangeStage as Stage, SetLayout, SideName};
use guardian_objects::{Container, Mount, StatefulSet, sha256};
use jiff::Timestamp;
use serde_json::json;

/// What stands for the ordinal in the name of a PVC.
pub const ANY_ORDINAL: &str = "N";

/// The image, user, data folder and mounts of a server. It leaves out the registry, which another webhook may rewrite. Ledgers store
/// this text and compare it, so its form is a released format.
pub(crate) fn layout_text(set: &StatefulSet, container: &str) -> String {
    let server = set.pod_spec().container(container);
    let user = set.pod_spec().user_of(container).map(|user| format!("user {user}"));
    let folder = guardian_recognition::named_folder(server).map(|folder| format!("data in {folder}"));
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
pub fn image(container: &Container) -> String {
    format!("image {}:{}", container.image_name(), container.image_tag())
}

/// Describes a StatefulSet, whether it is rendered or stored.
#[must_use]
pub fn set_layout(set: &StatefulSet, container: &str) -> SetLayout {
    let server = set.pod_spec().container(container);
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

/// The side that has this StatefulSet with its present template. If both have it, that is the one in place.
pub(crate) fn side_of(exchange: &Exchange, set: &StatefulSet) -> Option<SideName> {
    let has = |side: &SideName| {
        exchange.side(*side).layout_of(set.name()).is_some_and(|layout| layout.layout == layout_text(set, &layout.container))
    };
    let has_settings = |side: &SideName| {
        exchange.side(*side).layout_of(set.name()).is_some_and(|own| own.settings == set_layout(set, &own.container).settings)
    };
    let mut fitting = [exchange.side_on_volumes(), exchange.side_on_volumes().other()].into_iter().filter(has);
    fitting.clone().find(has_settings).or_else(|| fitting.next())
}

/// Whether the webhook admits a template although the files in place do not fit it. No pod can start with it meanwhile.
pub fn admits(exchange: &Exchange, set: &StatefulSet, now: Timestamp) -> bool {
    side_of(exchange, set).is_some_and(|side| {
        exchange.parks()
            || exchange.stage == ExchangeStage::Awaiting && (now < exchange.until || side == exchange.side_on_volumes())
    })
}

/// Whether the controller removes the finalizer from a deleted pod, so that Kubernetes can create the next one. `exchange` is the
/// newest one in the pod's ledger, and `set` its StatefulSet.
#[must_use]
pub fn releases(exchange: Option<&Exchange>, set: Option<&StatefulSet>) -> bool {
    exchange.is_none_or(|exchange| match exchange.stage {
        Stage::Done => true,
        Stage::Awaiting => set.is_some_and(|set| side_of(exchange, set) == Some(exchange.side_on_volumes())),
        _ => false,
    })
}
