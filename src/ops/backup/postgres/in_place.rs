//! The restore of a whole StatefulSet to a moment. It can be killed at any step, and repeated.
//!
//! A placeholder keeps the first pod from starting while its volume is filled. The restore has succeeded only when that pod runs on the
//! restored data.

use std::time::Duration;

use guardian_backup::copy::{FirstPod, Purpose};
use guardian_backup::jobs::Limits;
use guardian_backup::postgres::Facts;
use guardian_backup::postgres::placeholder::{PLACEHOLDER, Restoring, placeholder};
use guardian_ledger::Verdict;
use guardian_objects::{Claim, Pod, StatefulSet, named, names, quantity};
use guardian_policy::reason;
use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};
use tokio::io::AsyncReadExt as _;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::Unrestorable;
use super::first_claims::{self, NotSeenEmpty};
use super::pod::{self, ReplayPod, START};
use super::replay::{Replayer, Target};
use super::source::{LONGEST, Source};
use crate::ops::backup::damage;
use crate::ops::backup::step::{interruptible, unless_stopped};
use crate::ops::backup::upload::Upload;
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::helper_pod::HelperPod;
use crate::plumbing::ledger;
use crate::plumbing::messages::printable;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found};

const STARTED: &str = guardian_backup::postgres::scripts::STARTED;
/// The annotation of a StatefulSet with the moment to which it was restored.
const RESTORED_TO: &str = "stateful-guardian.io/restored-to";
/// How long a volume may take to grow, before the restore is tried on what there is.
const GROWTH: Duration = Duration::from_mins(10);
/// After so many restarts of a container, the first pod is not expected to start any more.
const MOST_RESTARTS: u64 = 3;

pub(super) struct InPlace<'a> {
    pub(super) source: Source<'a>,
    pub(super) target: &'a Target,
    pub(super) keeps_subscriptions: bool,
}

impl InPlace<'_> {
    pub(super) async fn run(&self) -> Result<String, Failure> {
        let Source { cluster, namespace, set: name, .. } = self.source;
        let moment = self.target.recovery.moment;
        let set = self.source.find_set().await?;
        let first = names::pod(name, set.as_ref().map_or(0, |set| set.object.first_ordinal()));
        let is_starting = set.as_ref().is_some_and(|set| Restoring::of(&set.object) == Some(Restoring::Starting(moment)));
        let is_released = cluster.read::<Pod>(namespace, &first).await?.is_some_and(|pod| !pod::is_for(&pod, PLACEHOLDER));
        if !(is_starting && is_released) {
            let placeholder = self.hold_first_pod(set.as_ref(), &first).await?;
            let filled = interruptible("restore", LONGEST, async |stop| self.fill_volume(&placeholder, stop).await).await;
            filled.map_err(|error| damage::quoting(&error, self.with_advice(&error, &first)))?;
        }
        interruptible("restore", LONGEST, async |stop| unless_stopped(stop, self.start(&first, is_released)).await).await
    }

    /// Returns the placeholder, which an earlier command may have created.
    async fn hold_first_pod(&self, set: Option<&Set>, name: &str) -> Result<Pod, Failure> {
        let Source { cluster, namespace, .. } = self.source;
        if cluster.read::<Pod>(namespace, name).await?.is_none() {
            set.into_iter().try_for_each(|set| FirstPod::of(&set.object)?.require_unmanaged())?;
            let image = cluster.image().await.unwrap_or_else(|| PLACEHOLDER.to_owned());
            let [empty, small] = [Limits::NOTHING, Limits::SMALL].map(|limits| placeholder(name, &image, limits));
            HelperPod { cluster, namespace, name }.create(&[&empty, &small]).await?;
        }
        let pod: Option<Pod> = cluster.read(namespace, name).await?;
        pod.filter(|pod| pod::is_for(pod, PLACEHOLDER)).ok_or_else(|| {
            let in_git = set.map(Set::advice).filter(|advice| advice.gitops.is_some());
            let stop = in_git.map_or_else(|| "scale the StatefulSet to 0".to_owned(), |advice| advice.scale(0));
            if let Some(Restoring::Filling(moment)) = set.and_then(|set| Restoring::of(&set.object)) {
                let why = format!("the pod {name} has replaced the placeholder of a restore to {moment}, which has not ended");
                return format!("{why}. To go on, {stop} and repeat this command. It overwrites no data").into();
            }
            format!(
                "the archive has this moment, but the pod {name} exists, and a restore never overwrites data. With --replace, it sets the \
                 present files aside first. You can also restore beside it with --to NAME, or into another namespace with --of"
            )
            .into()
        })
    }

    fn with_advice(&self, error: &Failure, first: &str) -> String {
        if error.cause::<NotSeenEmpty>().is_some() {
            return format!("{error}\nThe placeholder {first} keeps the database from starting on these PVCs.");
        }
        let remedy = match Unrestorable::reason_for(error) {
            Some(_) => "The cause is in the archive, so repeat this command only with another moment",
            None => "When the cause is gone, repeat this command",
        };
        format!(
            "{error}\nThe placeholder {first} still keeps the database from starting. {remedy}. To give up, and let the database start \
             with what its volume had before, run: kubectl delete pod -n {} {first}",
            self.source.namespace
        )
    }

    async fn fill_volume(&self, placeholder: &Pod, stop: &CancellationToken) -> Result<(), Failure> {
        let Source { namespace, set: name, .. } = self.source;
        let recovery = &self.target.recovery;
        let install = format!("Now install StatefulSet {name} in {namespace} as usual. It starts when the restore has ended.");
        let look = async || Ok(self.source.find_set().await?.map_or_else(|| Found::Pending(install.clone()), Found::Done));
        let set = unless_stopped(stop, wait::follow(|why| say!("{why}"), look)).await?;
        let first = FirstPod::of(&set.object)?;
        if first.name() != placeholder.name() {
            return Err("the ordinals of the StatefulSet do not start at 0: install it with 0 replicas, and then restore".into());
        }
        let pod = ReplayPod::plan(&set, Purpose::Recovery, (namespace, &format!("{name}-restore")), recovery, None).await?;
        // An unfinished restore has its own files on the volume.
        if first_claims::other_original(self.source).is_some() && Restoring::of(&set.object).is_none() {
            first_claims::refuse_shared_folder(self.source, &set).await?;
            let since = placeholder.created();
            let created = unless_stopped(stop, Box::pin(first_claims::create_empty(&pod, first.claims(), since))).await;
            created.map_err(|error| NotSeenEmpty(error.to_string()))?;
        }
        self.create_claims(&first, placeholder).await?;
        self.annotate(json!({(names::RESTORING): Restoring::Filling(recovery.moment).annotation(), RESTORED_TO: null})).await?;
        unless_stopped(stop, pod.remove()).await?;
        unless_stopped(stop, pod.create()).await?;
        if let Err(error) = unless_stopped(stop, self.grow_volume(&first)).await {
            say!("Warning: the volume is smaller than that of the original, and may be too small: {error}");
        }
        let repository = &self.source.repository(stop);
        let keeps_subscriptions = self.keeps_subscriptions;
        let installed = match (Replayer { repository, shell: &pod, target: self.target, keeps_subscriptions }).install().await {
            Err(error) => Err(pod.helper().explain(error).await),
            installed => installed,
        };
        installed.and(pod.remove().await)?;
        self.tell_ledger(&set).await;
        self.annotate(json!({(names::RESTORING): Restoring::Starting(recovery.moment).annotation()})).await
    }

    async fn create_claims(&self, first: &FirstPod<'_>, placeholder: &Pod) -> Result<(), Failure> {
        let Source { cluster, namespace, .. } = self.source;
        let since = placeholder.created();
        let is_old = |claim: &Claim| claim.created() < since;
        let claims = cluster.claims(namespace).await?;
        if let Some(old) = claims.iter().find(|claim| first.is_of_replica(claim.name()) && is_old(claim)) {
            let why = "is older than this restore, so its replica could not follow. Delete it, if you no longer need it";
            return Err(format!("the PVC {} {why}", old.name()).into());
        }
        for claim in first.claims().into_iter().filter(|claim| named(&claims, claim.name()).is_none()) {
            let created = cluster.create(namespace, &claim).await;
            created.or_else(|error| if error.code() == Some(409) { Ok(()) } else { Err(error) })?;
        }
        Ok(())
    }

    /// The release has the size with which the original was installed. Only a PVC that is bound can grow, so the pod has to run first.
    async fn grow_volume(&self, first: &FirstPod<'_>) -> Result<(), Failure> {
        let Source { cluster, namespace, .. } = self.source;
        let needs = self.target.recovery.needs;
        let claims = cluster.claims(namespace).await?;
        let Some((claim, requested)) = first.largest(&claims) else { return Ok(()) };
        let capacity = |claim: &Claim| quantity::parse_bytes(claim.capacity()).unwrap_or(requested);
        let Some(wanted) = needs.growth_of(capacity(claim)) else { return Ok(()) };
        let name = claim.name();
        let size = quantity::size(wanted.max(requested));
        say!("Growing the PVC {name} to {size}, as the original's had grown. The PVCs of replicas need that size, too.");
        let change = Patch::Merge(json!({"spec": {"resources": {"requests": {"storage": size}}}}));
        let api = cluster.api_for::<Claim>(namespace);
        call(format!("expand the PVC {name}"), api.patch(name, &PatchParams::default(), &change)).await?;
        wait::until("the volume to grow", GROWTH, async || {
            let claims = cluster.claims(namespace).await?;
            Ok(Found::when(claims.iter().any(|claim| claim.name() == name && capacity(claim) >= wanted)))
        })
        .await
    }

    /// Without this, the controller would take the new volumes for a loss of data.
    async fn tell_ledger(&self, set: &Set) {
        let Ok(runner) = Runner::of(set.clone()).await else { return };
        let message = format!("{} has restored {}", runner.who, self.target.data());
        let noted = set.note(|ledger| {
            ledger.state.expect_restored(set.uid(), &self.target.recovery.base.history.identity, runner.now());
            ledger.record(&ledger::decision("restore", &reason::Start::Requested, Verdict::Noted, message.clone()));
        });
        if let Err(error) = noted.await {
            say!("Warning: the ledger does not know the restored data, so `guardian status` may report a loss: {error}");
        }
    }

    /// Lets the first pod start, and checks on which data it runs.
    async fn start(&self, first: &str, is_released: bool) -> Result<String, Failure> {
        let Source { cluster, namespace, set: name, .. } = self.source;
        let data = self.target.data();
        if !is_released {
            HelperPod { cluster, namespace, name: first }.delete((names::RESTORE, PLACEHOLDER), None).await?;
        }
        // Kubernetes tries ever more rarely to create a pod whose name is taken. A change of the StatefulSet makes it try at once.
        self.annotate(json!({RESTORED_TO: self.target.recovery.moment})).await?;
        let set = Set::open(cluster, namespace, name).await?;
        let result = if set.object.replicas() == 0 {
            let is_watched = Runner::of(set.clone()).await.is_ok_and(|runner| runner.policy.identity.is_some());
            let check = if is_watched {
                "`guardian status` reports it if the first pod starts on other data"
            } else {
                "Check its data then"
            };
            format!(
                "The volume of {first} has {data}. That the chart starts on it is not checked yet, because StatefulSet {name} has 0 replicas. Scale it up now. {check}."
            )
        } else {
            let container = FirstPod::of(&set.object)?.container().to_owned();
            wait::until(&format!("the pod {first}"), START, async || self.look_at(first, &container).await).await?;
            format!("The pod {first} runs on {data}.")
        };
        self.annotate(json!({(names::RESTORING): null})).await?;
        Ok(format!(
            "{result}\npostgresql.conf, pg_hba.conf and ALTER SYSTEM are as they were at the base backup of {:.0}.\nRun `guardian backup \
             schedule` again if the CronJobs are gone, and make a base backup now: until then, new writes cannot be restored.",
            self.target.recovery.base.time
        ))
    }

    async fn look_at(&self, name: &str, container: &str) -> Result<Found<()>, Failure> {
        let Source { cluster, namespace, .. } = self.source;
        let Some(pod) = cluster.read::<Pod>(namespace, name).await?.filter(|pod| !pod::is_for(pod, PLACEHOLDER)) else {
            return Ok(Found::when(false));
        };
        let mut statuses = pod.init_statuses().iter().chain(pod.statuses());
        if let Some(failing) = statuses.find(|status| status.restarts() >= MOST_RESTARTS && !status.is_ready()) {
            let logs = format!("kubectl logs -n {namespace} {name} -c {}", failing.name());
            return Err(format!(
                "the data is restored, but {name} does not start on it. `{logs}` says why. Then repeat this command"
            )
            .into());
        }
        let Some((folder, restore)) = started(cluster, (namespace, name, container)).await else {
            return Ok(Found::Pending("its server does not run yet".to_owned()));
        };
        if restore != self.target.recovery.name() {
            return Err(format!(
                "the restore has FAILED: {name} runs on other data, in {}. The restored data is in the folder that PGDATA names, or else \
                 in {}. Make the chart use that folder, and keep the application away until then",
                printable(&folder),
                printable(&self.target.recovery.base.folder)
            )
            .into());
        }
        Ok(if pod.is_ready() {
            Found::Done(())
        } else {
            Found::Pending("it has the restored data, and is not ready yet".to_owned())
        })
    }

    async fn annotate(&self, annotations: Value) -> Result<(), Failure> {
        let Source { cluster, namespace, set, .. } = self.source;
        let params = PatchParams::default();
        let sets = cluster.api_for::<StatefulSet>(namespace);
        let change = Patch::Merge(json!({"metadata": {"annotations": annotations}}));
        call(format!("annotate StatefulSet {set}"), sets.patch(set, &params, &change)).await.map(drop)
    }
}

/// The data directory of the server in a container, and the mark of the restore that has written it. `None` if no server runs there.
pub(crate) async fn started(cluster: &Cluster, place: (&str, &str, &str)) -> Option<(String, String)> {
    let ask = async {
        let (command, mut output) = (["sh", "-c", STARTED].map(str::to_owned).into(), String::new());
        let Upload { mut stdout, has_succeeded, .. } = Upload::start(cluster, place, command, false).await.ok()?;
        let (read, has_succeeded) = tokio::join!(stdout.read_to_string(&mut output), has_succeeded);
        (read.is_ok() && has_succeeded?).then_some(Facts(output))
    };
    let facts = timeout(Duration::from_mins(1), ask).await.ok()??;
    facts.get("folder").ok().zip(facts.get("restore").ok())
}
