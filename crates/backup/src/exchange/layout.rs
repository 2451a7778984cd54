//! Records the StatefulSets of both sides of an exchange, and compares them with those in the cluster.

use guardian_admission::layout::{ANY_ORDINAL, image, set_layout};
use guardian_ledger::{DataFolders, Exchange, SetLayout, SideName};
use guardian_objects::{StatefulSet, names};

use super::volumes::Server;

/// Adds a StatefulSet with its [data folders](super::data_folders) to a side. The one with the primary has to be the first.
pub fn add_server(exchange: &mut Exchange, side: SideName, server: Server<'_>, folders: DataFolders) {
    let mut with_data = server.claim_mounts(ANY_ORDINAL);
    with_data.retain(|(_, claim)| folders.contains_key(claim));
    let claims_of = |ordinal| with_data.iter().filter_map(move |(mount, _)| server.set.claim_of(mount.volume(), ordinal));
    exchange.side_mut(side).claims.extend(server.set.ordinals().flat_map(claims_of));
    exchange.side_mut(side).sets.push(set_layout(server.set, server.container));
    let data_folders = exchange.data_folders.get_or_insert_default();
    for (claim, paths) in folders {
        data_folders.entry(claim).or_default().extend(paths);
    }
}

/// Why these StatefulSets are not those of a side, as a clause. `None` means that they are.
#[must_use]
pub fn mismatch(exchange: &Exchange, side: SideName, sets: &[StatefulSet]) -> Option<String> {
    let find = |name: &str| sets.iter().find(|set| set.name() == name && !set.is_deleted());
    let own = exchange.side(side);
    let other = exchange.side(side.other());
    let of_own = own.sets.iter().find_map(|wanted| {
        let name = &wanted.name;
        let Some(set) = find(name) else { return Some(format!("StatefulSet {name} does not exist")) };
        let found = set_layout(set, &wanted.container);
        // If only the settings tell the sides apart, as with another locale, they count too.
        let needs_settings = exchange.kind().changes_release()
            && other.layout_of(name).is_some_and(|other| other.layout == wanted.layout && other.settings != wanted.settings);
        if let Some(former) = former_image_of_hook(exchange, set, &wanted.container) {
            Some(format!(
                "the init container {} of StatefulSet {name} still has the {former}, because the webhook has missed the change. Any \
                 further change of the pod template corrects that, such as `kubectl rollout restart -n {} statefulset {name}`",
                names::INIT_HOOK,
                set.namespace()
            ))
        } else if name == own.primary() && (found.ordinals.is_empty() || found.ordinals.start != wanted.ordinals.start) {
            Some(format!("StatefulSet {name} has no pod with the ordinal {}", wanted.ordinals.start))
        } else if exchange.kind().changes_release() && found.layout != wanted.layout {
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
fn former_image_of_hook(exchange: &Exchange, set: &StatefulSet, container: &str) -> Option<String> {
    let hook = set.pod_spec().init_containers().iter().find(|init| init.name() == names::INIT_HOOK).map(image)?;
    let mut layouts = [&exchange.old, &exchange.new].into_iter().filter_map(|side| side.layout_of(set.name()));
    let is_of_a_side = layouts.any(|layout| layout.image() == hook);
    (is_of_a_side && hook != image(Server::of(set, container).container())).then_some(hook)
}

fn has_pods(set: &StatefulSet) -> bool {
    set.replicas() > 0
}
