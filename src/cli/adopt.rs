//! `guardian adopt`: a person decides whether the volumes of a StatefulSet hold cluster data.

use std::collections::BTreeMap;

use guardian_core::kubernetes::{self, StatefulSet, text};
use guardian_core::ledger::{Adopted, Ledger, Verdict};
use guardian_core::reason;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use serde_json::Value;

use super::confirm::confirm;
use super::connection::Connection;
use super::scale::wanted;
use crate::marks;
use crate::ops::cluster::{self, Cluster, call, dry};
use crate::ops::failure::Failure;
use crate::ops::ledger::{change, decision};
use crate::ops::now;

/// Tell the guardian whether the volumes of a StatefulSet hold cluster data or are new
///
/// The guardian runs `bootstrap` and `join` only on volumes that it knows to be new. For other volumes, and after a `bootstrap`
/// with an unknown outcome, it waits for your decision (`UnknownHistory`, `BootstrapFailed`). Look at the data first.
///
/// With --bootstrapped, the pods run `rejoin`. Volumes that a scale-in has left behind belong to no member, so a pod that later
/// starts on one runs `join`.
///
/// With --new, the cluster is created again, whatever the volumes contain. On a terminal, the command lists the PVCs and asks
/// first. It does not affect volumes that are known to hold the cluster's data: to start from scratch, delete their PVCs.
///
/// You need permission to read the StatefulSet and its PVCs, and to write ConfigMaps in the namespace. The history records your decision.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian adopt -n shop redis --bootstrapped
  guardian adopt -n shop redis --new --dry-run
  guardian adopt -n shop redis --new --yes")]
pub(super) struct Args {
    /// The StatefulSet
    #[arg(value_parser = cluster::set_name)]
    set: String,
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    namespace: Option<String>,
    #[command(flatten)]
    what: What,
    /// Do not ask before volumes are treated as new
    #[arg(long, requires = "new")]
    yes: bool,
    /// Only validate the change on the server, without storing it
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
struct What {
    /// The volumes hold the data of an existing cluster
    #[arg(long)]
    bootstrapped: bool,
    /// The volumes are new, or hold no data that matters
    #[arg(long)]
    new: bool,
}

/// The volumes of a StatefulSet, by the names of their PVCs.
type Volumes = BTreeMap<String, Volume>;

struct Volume {
    uid: String,
    /// The pod to which it belongs; `None` for a StatefulSet without volumeClaimTemplates, which stands for all of them.
    ordinal: Option<u32>,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        let namespace = cluster.namespace_or_default(args.namespace.as_deref());
        let set = cluster.set(&namespace, &args.set).await?;
        let volumes = volumes(&cluster, &namespace, &set).await?;
        if args.what.new && !args.yes && !args.dry_run {
            args.ask(&cluster, &namespace, &volumes)?;
        }
        let (user, scaled) = (cluster.whoami().await, StatefulSet::of(&set));
        let adopt = |ledger: &mut Ledger| Ok(args.write(&volumes, &scaled, &user, ledger));
        let (_, said) = change(&cluster, (&namespace, &args.set, &scaled.uid), args.dry_run, adopt).await?;
        anstream::println!("{said}{}", dry(args.dry_run));
        Ok(())
    })
}

impl Args {
    fn adopted(&self) -> Adopted {
        if self.what.bootstrapped { Adopted::Member } else { Adopted::New }
    }

    /// Asks first, because it cannot be undone if `bootstrap` runs on a volume that holds data.
    fn ask(&self, cluster: &Cluster, namespace: &str, volumes: &Volumes) -> Result<(), Failure> {
        let mut lines =
            vec![format!("The guardian will treat these volumes of StatefulSet {} in namespace {namespace} as new:", self.set)];
        lines.extend(volumes.keys().map(|name| format!("  {name}")));
        let what = "`bootstrap` and `join` may run on them and destroy their data.";
        confirm(cluster, "--new may destroy the data of existing volumes", &lines, what)
    }

    /// Adds the decision to the ledger, and returns it as a sentence.
    fn write(&self, volumes: &Volumes, scaled: &StatefulSet, user: &str, ledger: &mut Ledger) -> String {
        // Scaled to zero, all members keep their places.
        let first = scaled.ordinals.start;
        let end = wanted(scaled, &ledger.state).map_or(u32::MAX, |wanted| first.saturating_add(wanted));
        let is_left =
            |volume: &&Volume| self.what.bootstrapped && volume.ordinal.is_some_and(|ordinal| !(first..end).contains(&ordinal));
        ledger.state.adopt(volumes.values().map(|volume| volume.uid.clone()), self.adopted());
        for volume in volumes.values().filter(is_left) {
            ledger.state.left_before(volume.ordinal.unwrap_or_default(), volume.uid.clone(), now());
        }
        let (left, own): (Vec<_>, Vec<_>) = volumes.iter().partition(|(_, volume)| is_left(volume));
        let what = match self.adopted() {
            Adopted::Member => "the data of an existing cluster",
            Adopted::New => "no data that matters",
        };
        let said = [(own, what), (left, "the data of members that were scaled away")];
        let said: Vec<String> = said.iter().filter(|(volumes, _)| !volumes.is_empty()).map(sentence).collect();
        let said = said.join("; ");
        let message = format!("{user}: {said}");
        ledger.record(&decision("adopt", &reason::Hold::UnknownHistory, Verdict::Noted, message));
        said
    }
}

fn sentence((volumes, what): &(Vec<(&String, &Volume)>, &str)) -> String {
    let names: Vec<&str> = volumes.iter().map(|(name, _)| name.as_str()).collect();
    format!("{} {} {what}", names.join(", "), if names.len() == 1 { "holds" } else { "hold" })
}

/// The StatefulSet's PVCs that are not marked as its data yet. Without volumeClaimTemplates, the StatefulSet itself.
async fn volumes(cluster: &Cluster, namespace: &str, set: &Value) -> Result<Volumes, Failure> {
    let name = kubernetes::name(set);
    let Some(template) = set.pointer("/spec/volumeClaimTemplates/0/metadata/name").and_then(Value::as_str) else {
        let whole = Volume { uid: text(set, "/metadata/uid").to_owned(), ordinal: None };
        return Ok(BTreeMap::from([(format!("StatefulSet {name}"), whole)]));
    };
    let prefix = format!("{template}-{name}-");
    let claims: Api<PersistentVolumeClaim> = cluster.api(namespace);
    let all = call(format!("list the PVCs in {namespace}"), claims.list_metadata(&ListParams::default())).await?;
    let unmarked = all.items.iter().filter(|claim| marks::member_of(&claim.metadata) != Some(name));
    let volumes: Volumes = unmarked
        .filter_map(|claim| {
            let ordinal = claim.name_any().strip_prefix(&prefix)?.parse().ok()?;
            Some((claim.name_any(), Volume { uid: claim.uid().unwrap_or_default(), ordinal: Some(ordinal) }))
        })
        .collect();
    if volumes.is_empty() {
        let why =
            "they do not exist yet, or are already known to hold its data. To have the cluster created again, delete the PVCs";
        return Err(format!("StatefulSet {name} has no PVCs to adopt: {why}").into());
    }
    Ok(volumes)
}
