//! `guardian replace`: gives one member of a StatefulSet new volumes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use guardian_core::ledger::{Ledger, Record, Replacement, State, Verdict};
use guardian_core::lifecycle::{Observed, Pod, replace};
use guardian_core::pending::is_stranded;
use guardian_core::policy::Policy;
use guardian_core::quantity::size;
use guardian_core::{kubernetes, names, reason};
use k8s_openapi::api::core::v1::{self as core, PersistentVolume, PersistentVolumeClaim};
use kube::Api;
use kube::api::DeleteParams;
use tokio::time::{Instant, sleep};

use super::confirm::confirm;
use super::connection::Connection;
use super::scale::LOOK;
use crate::cluster::if_unchanged;
use crate::ops::cluster::{self, Cluster, Namespaced, call};
use crate::ops::failure::Failure;
use crate::ops::ledger;
use crate::ops::now;
use crate::ops::set::Set;

/// How long the controller has to acknowledge the request. After a crash, another controller takes over within 20 s.
const ACKNOWLEDGED_WITHIN: Duration = Duration::from_secs(45);

/// Delete the volumes of one member, so that it copies the data from the others again
///
/// Use this when the node of a local volume is gone, or when a member's data is damaged. The command lists the PVCs, asks, deletes them and the pod, and
/// waits until the new pod has joined its cluster. It refuses the primary, the only pod, and a StatefulSet with too few other members in sync. If it is
/// interrupted, run it again.
///
/// You need permission to delete pods and PVCs, in addition to what `guardian run` needs.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian replace -n shop db --pod db-2 --dry-run
  guardian replace -n shop db --pod db-2")]
pub(super) struct Args {
    /// The StatefulSet
    #[arg(value_parser = cluster::set_name)]
    set: String,
    /// The pod whose volumes are deleted
    #[arg(long)]
    pod: String,
    /// Namespace (default: the one of the kubeconfig)
    #[arg(short, long)]
    namespace: Option<String>,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    /// Do not wait for the new pod
    #[arg(long)]
    no_wait: bool,
    /// Only run the checks, and show what would be deleted
    #[arg(long)]
    dry_run: bool,
    /// Namespace in which the guardian is installed
    #[arg(long, env = "GUARDIAN_INSTALLATION", default_value = "stateful-guardian", value_name = "NAMESPACE")]
    installation: String,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        let namespace = cluster.namespace_or_default(args.namespace.as_deref());
        let member = Member::find(args, &cluster, &namespace).await?;
        let state = member.ledger().await?.state;
        match member.to_delete(&state)? {
            Some(replacement) => member.replace(replacement, &state).await?,
            None => anstream::println!("the old PVCs of pod {} have already been deleted", args.pod),
        }
        if args.dry_run || args.no_wait { Ok(()) } else { member.until_joined().await }
    })
}

/// The member to replace, with its StatefulSet as it was at one moment.
struct Member<'a> {
    args: &'a Args,
    cluster: &'a Cluster,
    observed: Observed,
    policy: Arc<Policy>,
    ordinal: u32,
}

impl<'a> Member<'a> {
    async fn find(args: &'a Args, cluster: &'a Cluster, namespace: &str) -> Result<Self, Failure> {
        let set = Set::open(cluster, &args.installation, namespace, &args.set).await?;
        let view = set.observe().await?;
        let policy = set.policy(&view).await?;
        let observed = view.observed().clone();
        let Args { set, pod, .. } = args;
        let ordinal = kubernetes::ordinal(set, pod)
            .filter(|ordinal| observed.set.ordinals.contains(ordinal) && observed.pod_name(*ordinal) == *pod)
            .ok_or_else(|| Failure::usage(format!("StatefulSet {set} has no pod {pod}: `guardian status` lists its pods")))?;
        let is_guarded = |pod: &core::Pod| pod.metadata.labels.iter().any(|labels| labels.contains_key(names::GUARDED));
        if cluster.find(namespace, pod).await?.is_some_and(|pod| !is_guarded(&pod)) {
            return Err(format!("pod {pod} is not guarded, so its role is unknown: restart it first").into());
        }
        Ok(Self { args, cluster, observed, policy, ordinal })
    }

    fn pod(&self) -> Option<&Pod> {
        self.observed.pods.get(&self.ordinal)
    }

    fn key(&self) -> (&str, &str, &str) {
        (&self.observed.namespace, &self.args.set, &self.observed.set.uid)
    }

    async fn ledger(&self) -> Result<Ledger, Failure> {
        ledger::read(self.cluster, self.key()).await
    }

    fn open<'s>(&self, state: &'s State) -> Option<&'s Replacement> {
        state.replacement.as_ref().filter(|open| open.ordinal == self.ordinal)
    }

    fn check(&self, state: &State) -> Result<Vec<&Pod>, Failure> {
        let checked = replace::check(&self.observed, &self.policy, state, self.ordinal);
        checked.map_err(|why| format!("cannot replace the volumes of pod {}: {why}", self.args.pod).into())
    }

    /// The request of an interrupted command, or else a new one. `None` if the member already has new volumes and only has to join.
    fn to_delete(&self, state: &State) -> Result<Option<Replacement>, Failure> {
        let is_stranded =
            self.pod().and_then(|pod| pod.pending.as_ref()).is_some_and(|pending| is_stranded(&pending.obstacle.what));
        match self.open(state) {
            Some(open) if replace::remaining(&self.observed, open).next().is_some() => return Ok(Some(open.clone())),
            // If the new volume has lost its node too, it has to be replaced again.
            Some(_) if !is_stranded => return Ok(None),
            _ => {}
        }
        let own = self.observed.disks.iter().filter(|disk| disk.ordinal == self.ordinal);
        let claims = own.map(|disk| (disk.claim.clone(), disk.uid.clone())).collect();
        let replacement = Replacement { ordinal: self.ordinal, claims, ..Replacement::default() };
        if replacement.claims.is_empty() {
            return Err(
                format!("pod {} has no PVC from a volumeClaimTemplate, so there is nothing to replace", self.args.pod).into()
            );
        }
        Ok(Some(replacement))
    }

    async fn replace(&self, replacement: Replacement, state: &State) -> Result<(), Failure> {
        let in_sync = self.check(state)?;
        // A missing permission has to show before the first deletion.
        self.delete_all(&replacement, true).await?;
        self.describe(&replacement, &in_sync).await;
        if self.args.dry_run {
            anstream::println!("nothing was deleted (dry run)");
            return Ok(());
        }
        if !self.args.yes {
            confirm(self.cluster, "this deletes the data of a member", &[], "Data that only this member has will be lost.")?;
        }
        self.record(&replacement).await?;
        let state = self.until_acknowledged().await?;
        // Roles may have moved while the question was open.
        let current = Self::find(self.args, self.cluster, &self.observed.namespace).await?;
        current.check(&state)?;
        current.delete_all(&replacement, false).await
    }

    async fn describe(&self, replacement: &Replacement, in_sync: &[&Pod]) {
        let with_role = |pod: &Pod| pod.role.as_ref().map_or_else(|| pod.name.clone(), |role| format!("{} ({role})", pod.name));
        let pod = self.pod().map_or_else(|| self.args.pod.clone(), with_role);
        anstream::println!("This deletes pod {pod} in namespace {}, and its PVCs:", self.observed.namespace);
        for disk in replace::remaining(&self.observed, replacement) {
            let fate = match self.reclaim_policy(&disk.claim).await.as_deref() {
                Some("Retain") => "Retain: the PersistentVolume is kept".to_owned(),
                Some(policy) => format!("{policy}: the data is destroyed"),
                None => "unknown: the data may be destroyed".to_owned(),
            };
            anstream::println!("  {}, {}, reclaim policy {fate}", disk.claim, size(disk.capacity.unwrap_or(disk.request)));
        }
        anstream::println!("Members in sync: {}", in_sync.iter().copied().map(with_role).collect::<Vec<_>>().join(", "));
        if self.policy.hooks.init.is_none() && self.policy.hooks.join.is_none() {
            anstream::println!("The policy has no `init` or `join` hook, so the database or its chart has to copy the data.");
        }
    }

    /// Many users may not read PersistentVolumes, so a failure is no error.
    async fn reclaim_policy(&self, claim: &str) -> Option<String> {
        let claim: PersistentVolumeClaim = self.cluster.find(&self.observed.namespace, claim).await.ok()??;
        let volumes: Api<PersistentVolume> = Api::all(self.cluster.client.clone());
        let volume = call("read the PersistentVolume", volumes.get(&claim.spec?.volume_name?)).await.ok()?;
        volume.spec?.persistent_volume_reclaim_policy
    }

    /// Writes the request to the ledger. The compare-and-swap keeps two users from replacing two members at once.
    async fn record(&self, replacement: &Replacement) -> Result<(), Failure> {
        let (user, ahead) = (self.cluster.whoami().await, self.cluster.ahead().await);
        let requested = now().saturating_add(ahead)?;
        let claims = replacement.claims.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
        let message = format!("{user} requested new volumes in place of {claims}");
        let record = Record::new(replace::NAME, &reason::Start::Requested, Verdict::Noted, message, requested)
            .about(&self.args.pod, self.pod().map_or("", |pod| pod.uid.as_str()));
        let write = |ledger: &mut Ledger| {
            self.check(&ledger.state)?;
            ledger.state.replacement = Some(Replacement { requested, acknowledged: false, ..replacement.clone() });
            ledger.record(&record);
            Ok(())
        };
        ledger::change(self.cluster, self.key(), false, write).await.map(drop)
    }

    /// Without a controller, the role labels may be outdated, and no hook would fill the new volume.
    async fn until_acknowledged(&self) -> Result<State, Failure> {
        let deadline = Instant::now() + ACKNOWLEDGED_WITHIN;
        while Instant::now() < deadline {
            sleep(LOOK).await;
            let state = self.ledger().await?.state;
            if self.open(&state).is_some_and(|open| open.acknowledged) {
                return Ok(state);
            }
        }
        Err("the controller has not acknowledged the request, so nothing was deleted: run `guardian check`".into())
    }

    /// Deletes the PVCs before the pod, whose successor would otherwise use them again. The pod is not deleted by force: on an unreachable node, it stays
    /// until it is fenced, and Kubernetes keeps its PVCs for as long.
    async fn delete_all(&self, replacement: &Replacement, dry_run: bool) -> Result<(), Failure> {
        let old: Vec<_> = replace::remaining(&self.observed, replacement).collect();
        for disk in &old {
            self.delete::<PersistentVolumeClaim>(&disk.claim, &disk.uid, dry_run).await?;
        }
        match self.pod().filter(|_| !old.is_empty()) {
            Some(pod) => self.delete::<core::Pod>(&pod.name, &pod.uid, dry_run).await,
            None => Ok(()),
        }
    }

    async fn delete<K: Namespaced>(&self, name: &str, uid: &str, dry_run: bool) -> Result<(), Failure> {
        let (api, kind) = (self.cluster.api::<K>(&self.observed.namespace), K::kind(&()));
        let params = DeleteParams { dry_run, ..if_unchanged(Some(uid.to_owned()), None) };
        match call(format!("delete the {kind} {name}"), api.delete(name, &params)).await {
            // 404 and 409 mean that the object with this UID is already gone.
            Err(error) if !matches!(error.code(), Some(404 | 409)) => return Err(error),
            Ok(_) if !dry_run => anstream::println!("deleted {kind} {name}"),
            _ => {}
        }
        Ok(())
    }

    /// Waits until the controller has ended the replacement, and prints each obstacle once.
    async fn until_joined(&self) -> Result<(), Failure> {
        let pod = &self.args.pod;
        anstream::println!("waiting for pod {pod} to join its cluster; this continues if you press Ctrl-C");
        let mut printed = BTreeSet::new();
        let ended = loop {
            match self.ledger().await {
                Ok(ledger) if self.open(&ledger.state).is_none() => break ledger,
                Ok(ledger) => {
                    let obstacles = ledger.state.holds.into_iter().filter(|hold| hold.scenario != replace::NAME);
                    for hold in obstacles.filter(|hold| printed.insert(hold.why.clone())) {
                        anstream::println!("{}: {}", hold.reason, hold.why);
                    }
                }
                Err(error) if error.is_passing() => say!("guardian: {error}; trying again"),
                Err(error) => return Err(error),
            }
            sleep(LOOK).await;
        };
        let record = ended.records().filter(|record| record.hook == replace::NAME && record.pod == *pod).last();
        let record = record.ok_or("the ledger no longer has the replacement: check the pod with `guardian status`")?;
        if record.verdict != Verdict::Succeeded {
            return Err(record.message.into());
        }
        anstream::println!("{pod}: {}", record.message);
        Ok(())
    }
}
