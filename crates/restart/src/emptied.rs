//! Whether a restart of its pods would empty a database, for `guardian guard` and `guardian disable --eject`.
//!
//! The manifests and the running pods are both asked, and either is enough. A pod cannot see that its PVC is an ephemeral volume, or that
//! a setting ends with the server, and the manifests do not show a folder or a setting of the image.
//!
//! A restart also applies what has changed since a pod started: its ConfigMaps, and a template that was not rolled out. So the next start is
//! compared with the running server, by the rules of the webhook.
//!
//! An unknown answer is a no: a ready pod of a known database counts as losing its data unless the pod or the manifests show the opposite.
//!
//! Only a replica may lose its data, because it copies the primary's again. Whether a primary or a member of an elected cluster gets its
//! data back depends on the chart's start script. If it comes back empty, its replicas copy that.

use std::path::{Path, PathBuf};

use guardian_admission::guard_status;
use guardian_ledger::Server;
use guardian_objects::{self as objects, Container, Mount, Object, PodSpec, PodTemplate, StatefulSet, Volume, named};
use guardian_policy::Engine;
use guardian_policy::finding::{
    DATA_NOT_ON_VOLUME, Line, NAMED_BY_ADDRESS, NO_STOP_SIGNAL, NOT_PERSISTENT, Severity, parse_line,
};
use guardian_policy::{Hook, Logic, Policy};
use guardian_recognition::persistence::{Volumes, outlives_pod};
use guardian_recognition::{
    Arrangement, Launch, Objection, Persistence, PreStop, Recognised, StoredData, Transition, Unsupported,
};

const PREFLIGHT: &str = "preflight";

/// A StatefulSet whose pods are to restart.
#[derive(Debug)]
pub struct Subject<'a> {
    set: &'a StatefulSet,
    around: &'a [&'a Object],
    found: Option<Recognised<'a>>,
}

/// The `preflight` that tells whether a pod keeps its data.
#[derive(Debug)]
pub struct Question {
    /// The policy that it comes from, for its container and its `role`.
    pub policy: Policy,
    /// The task.
    pub preflight: Hook,
    /// Whether it is the StatefulSet's own `preflight`, or a newer version of that.
    pub is_own: bool,
}

/// What is known about one pod.
#[derive(Clone, Debug, Default)]
pub struct Pod {
    /// Its name.
    pub name: String,
    /// Whether the command restarts it.
    pub restarts: bool,
    /// Whether it is ready.
    pub is_ready: bool,
    /// What `inspect` has printed. It is empty if the pod could not be asked.
    pub inspect: String,
    /// Whether it is a primary. `None` if it has not said its role.
    pub is_primary: Option<bool>,
    /// What the [`Question`] has printed. `None` if it could not be asked.
    pub preflight: Option<String>,
    /// The `spec` with which it runs.
    pub spec: PodSpec,
    /// What its server has answered to `inspect`.
    pub server: Option<Server>,
}

impl Pod {
    /// Why it keeps no data, in the words of its `preflight`.
    #[must_use]
    pub fn forgets(&self) -> Option<&str> {
        let mut lines = self.preflight.as_deref()?.lines().filter_map(parse_line);
        lines.find(|line| line.severity != Severity::Ok && is_about_loss(line.rule)).map(|line| line.text)
    }

    /// The text of the error with this rule, if `inspect` has printed one.
    fn error_of_inspect(&self, rule: &str) -> Option<&str> {
        let is_it = |line: &Line<'_>| line.severity == Severity::Error && line.rule == Some(rule);
        self.inspect.lines().filter_map(parse_line).find(is_it).map(|line| line.text)
    }

    /// Whether a script has looked at the folder that the server really uses.
    fn has_seen_its_folder(&self) -> bool {
        let is_about_folder = |line: Line<'_>| line.severity == Severity::Ok && line.text.contains("volume");
        let has_named_folder = self.server.as_ref().is_some_and(|server| server.folder.is_some());
        has_named_folder || self.preflight.iter().flat_map(|output| output.lines()).filter_map(parse_line).any(is_about_folder)
    }

    fn as_template(&self) -> PodTemplate {
        let mut template = PodTemplate::default();
        template.spec_mut().set(&self.spec);
        template
    }

    /// Not every container runtime mounts the volumes that an image declares, so this counts only if the pod could not be asked.
    fn hidden_claim(&self) -> Option<String> {
        if self.preflight.is_some() {
            return None;
        }
        let template = self.as_template();
        let stored = StoredData::of(&template).filter(StoredData::is_hidden)?;
        Some(format!("The image declares a temporary volume for {}, which hides the PVC.", stored.path()?.display()))
    }

    /// Whether its `preflight` has found an error of another kind.
    #[must_use]
    pub fn has_other_error(&self) -> bool {
        let mut lines = self.preflight.iter().flat_map(|output| output.lines()).filter_map(parse_line);
        lines.any(|line| line.severity == Severity::Error && !is_about_loss(line.rule))
    }
}

/// Why a pod that restarts would be no member afterwards, in sentences.
#[must_use]
pub fn outage(pods: &[Pod]) -> Option<String> {
    let of_pod = |pod: &Pod| {
        if pod.inspect.is_empty() && pods.len() > 1 && pod.spec.containers().iter().any(advertises_own_address) {
            return Some(format!(
                "{} may not come back from a restart, because it gives the other members the IP address of its pod.",
                pod.name
            ));
        }
        Some(format!("{} would not come back from a restart. {}", pod.name, pod.error_of_inspect(NAMED_BY_ADDRESS)?))
    };
    pods.iter().filter(|pod| pod.restarts).find_map(of_pod)
}

/// What a restart may lose if nobody runs the policy's command `stop`, in sentences.
#[must_use]
pub fn loss_without_stop_command(pods: &[Pod]) -> Option<String> {
    let gets_no_signal = |pod: &&Pod| pod.inspect.lines().filter_map(parse_line).any(|line| line.rule == Some(NO_STOP_SIGNAL));
    let has_no_handler = |pod: &&Pod| pod.spec.containers().iter().all(|container| container.pre_stop().is_none());
    let killed = pods.iter().filter(|pod| pod.restarts).filter(has_no_handler).find(gets_no_signal)?;
    Some(format!(
        "a restart may lose data, because no stop signal reaches the server of {}. `guardian unguard` stops it in order.",
        killed.name
    ))
}

/// The official image of etcd has no shell, so only its manifest shows its peer URL.
fn advertises_own_address(container: &Container) -> bool {
    let words = container.command_and_args();
    let after_option = words.windows(2).filter_map(|pair| match pair {
        ["--initial-advertise-peer-urls", value] => Some(*value),
        _ => None,
    });
    let in_option = words.iter().filter_map(|word| word.strip_prefix("--initial-advertise-peer-urls="));
    let in_variable = container.env().iter().filter(|variable| variable.name() == "ETCD_INITIAL_ADVERTISE_PEER_URLS");
    let urls = Vec::from_iter(after_option.chain(in_option).chain(in_variable.filter_map(|variable| variable.value())));
    let mut addresses = container.env().iter().filter(|variable| variable.field_path() == "status.podIP");
    addresses.any(|address| urls.iter().any(|url| url.contains(&format!("$({})", address.name()))))
}

/// The data folder of a pod, if its `spec` shows that.
#[must_use]
pub fn data_folder(pod: &objects::Pod) -> Option<String> {
    Some(StoredData::of(pod.template_of_pods())?.path()?.display().to_string())
}

fn is_about_loss(rule: Option<&str>) -> bool {
    matches!(rule, Some(DATA_NOT_ON_VOLUME | NOT_PERSISTENT))
}

impl<'a> Subject<'a> {
    /// `around` are the objects of its namespace.
    #[must_use]
    pub fn new(set: &'a StatefulSet, around: &'a [&'a Object]) -> Self {
        Self { set, around, found: guardian_recognition::recognise(set, around).ok() }
    }

    /// The policy's own `preflight` if that names its rules, or else the newest one of the database's basic policy.
    #[must_use]
    pub fn question(own: Option<&Policy>, basic: Option<&Policy>) -> Option<Question> {
        let of = |policy: Policy, is_own| {
            let preflight = policy.newest_task(PREFLIGHT).filter(|task| task.mentions(&[DATA_NOT_ON_VOLUME, NOT_PERSISTENT]))?;
            Some(Question { policy, preflight, is_own })
        };
        own.and_then(|policy| of(policy.clone(), true)).or_else(|| of(basic?.clone(), false))
    }

    /// The basic policy for the database, if it stores data.
    #[must_use]
    pub fn basic_engine(&self) -> Option<&'static Engine> {
        self.found.as_ref().filter(|found| stores_data(found))?.basic().ok()
    }

    /// Why its pods keep no data, according to the manifests.
    #[must_use]
    pub fn forgets(&self) -> Option<String> {
        let Some(found) = &self.found else { return self.forgets_without_policy() };
        let saves_nothing = || {
            let why = "Redis starts with `save \"\"` and without an append-only file, so it saves no data.";
            let exact = self.launch().and_then(|launch| launch.persistence());
            exact.map_or_else(|| seems_to_save_nothing(found), |kind| kind == Persistence::Nothing).then(|| why.to_owned())
        };
        stores_data(found).then(|| self.lacks_volume(found.container).or_else(saves_nothing)).flatten()
    }

    /// Like [`forgets`](Self::forgets), for a caller that has no ConfigMaps. Pods that only copy their data from elsewhere do not count.
    #[must_use]
    pub fn forgets_for_certain(&self) -> Option<String> {
        let found = self.found.as_ref().filter(|found| !found.has_only_replicas() && stores_data(found))?;
        if self.set.replicas() == 0 {
            return None;
        }
        self.lacks_volume(found.container)
    }

    fn launch(&self) -> Option<Launch<'a>> {
        let found = self.found.as_ref()?;
        Launch::of(found.database, self.set.pod_spec(), found.container, self.around)
    }

    /// Why the next start of a pod would not find the data that it has now.
    #[must_use]
    pub fn misses_data_of(&self, pod: &Pod) -> Option<String> {
        if pod.spec.volumes().is_empty() {
            return None;
        }
        let running = self.without_claimed_volumes(pod.as_template());
        let next = self.without_claimed_volumes(self.set.template().clone());
        let old = StoredData::of(&running)?;
        let new = StoredData::with_files(&next, self.around)?;
        let objection = Transition::of(&old, &new, pod.server.as_ref()).of_place().filter(Objection::empties)?;
        Some(format!("The pod template or a ConfigMap has changed since {} started: {}.", pod.name, objection.for_a_restart()))
    }

    /// A pod lists the volumes from `volumeClaimTemplates`, and its template need not. So they are left out of a comparison.
    fn without_claimed_volumes(&self, mut template: PodTemplate) -> PodTemplate {
        if let Some(spec) = template.spec_mut().get() {
            spec.volumes_mut().retain(|volume| !self.is_claimed(volume.name()));
        }
        template
    }

    /// An unknown program counts as a database only if it has a volume for its data.
    fn forgets_without_policy(&self) -> Option<String> {
        let containers = self.set.pod_spec().containers();
        if let Some((other, container)) = containers.iter().find_map(|container| Some((Unsupported::of(container)?, container))) {
            return if other.keeps_data { self.lacks_volume(container) } else { None };
        }
        let mounts = || containers.iter().flat_map(Container::mounts);
        if mounts().any(|mount| self.lasts(mount)) {
            return None;
        }
        let mount = mounts().find(|mount| is_named_for_data(mount) && self.volume(mount).is_some_and(is_scratch))?;
        Some(format!("The folder {} is on no PersistentVolume.", mount.path()))
    }

    fn lacks_volume(&self, server: &Container) -> Option<String> {
        let mounts = || server.mounts().iter().map(|mount| (Path::new(mount.path()), self.lasts(mount)));
        if !mounts().any(|(_, lasts)| lasts) {
            return Some(format!("The container {} has no PersistentVolume.", server.name()));
        }
        let folder = self.folder(server)?;
        let above = mounts().filter(|(path, _)| Path::new(&folder).starts_with(path));
        let is_kept = above.max_by_key(|(path, _)| path.components().count()).is_some_and(|(_, lasts)| lasts)
            || mounts().any(|(path, lasts)| lasts && path.starts_with(&folder));
        (!is_kept).then(|| format!("The data folder {folder} is on no PersistentVolume."))
    }

    /// The data folder, if the manifests leave no doubt about it.
    fn folder(&self, server: &Container) -> Option<String> {
        let of_launch = self.launch().and_then(|launch| launch.folder());
        let folder = of_launch.map(|folder| folder.display().to_string()).or_else(|| guardian_recognition::named_folder(server));
        folder.or_else(|| self.folder_of_etcd())
    }

    /// The image of etcd has no shell, so only the manifests can show that it keeps its data in its working directory.
    fn folder_of_etcd(&self) -> Option<String> {
        let found = self.found.as_ref().filter(|found| found.database.has(Logic::Etcd) && found.settings.is_complete())?;
        if let Some(named) = found.settings.data_folder(found.database) {
            return Some(named.to_owned());
        }
        let is_named = found.database.description.data_folder_keys.iter().any(|key| found.settings.contains(key));
        let has_script = found.container.program().is_some_and(|program| !program.ends_with("etcd"));
        if is_named || has_script {
            return None;
        }
        let usual = guardian_recognition::support::default_folder(found.database, found.container, &found.settings)?;
        Some(format!("{}{}", found.container.working_dir().trim_end_matches('/'), usual.display()))
    }

    /// Why nothing shows that a ready pod keeps its data.
    fn doubt(&self, pod: &Pod) -> Option<String> {
        let found = self.found.as_ref().filter(|found| stores_data(found))?;
        let template = pod.as_template();
        let is_kept = |folder: PathBuf| Volumes::of(&pod.spec).keeps(found.container.name(), &folder) == Some(true);
        let is_shown = pod.has_seen_its_folder()
            || self.folder(found.container).is_some()
            || StoredData::with_files(&template, self.around)
                .and_then(|stored| Some(stored.path()?.to_owned()))
                .is_some_and(is_kept);
        (pod.is_ready && !is_shown).then(|| format!("Neither {} nor the manifests show in which folder the data is.", pod.name))
    }

    /// Why a restart loses the data of this pod, or may do so, in sentences.
    #[must_use]
    pub fn cause_of_loss(&self, pod: &Pod) -> Option<String> {
        let is_killed = || pod.error_of_inspect(NO_STOP_SIGNAL).filter(|_| guard_status::pre_stop(self.set) != PreStop::Own);
        let of_pod = pod.forgets().map(str::to_owned).or_else(|| self.misses_data_of(pod));
        let of_volumes = of_pod.or_else(|| self.forgets()).or_else(|| pod.hidden_claim());
        of_volumes.or_else(|| is_killed().map(str::to_owned)).or_else(|| self.doubt(pod))
    }

    /// The volume of a mount. `None` if it comes from `volumeClaimTemplates`, which win over a volume of the same name.
    fn volume(&self, mount: &Mount) -> Option<&'a Volume> {
        if self.is_claimed(mount.volume()) {
            return None;
        }
        self.set.pod_spec().volume(mount.volume())
    }

    fn is_claimed(&self, volume: &str) -> bool {
        named(self.set.claim_templates(), volume).is_some()
    }

    fn lasts(&self, mount: &Mount) -> bool {
        // Many pods mount the time zone of their node.
        !mount.is_read_only() && self.volume(mount).is_none_or(outlives_pod)
    }

    /// What the restart would lose, in sentences. `pods` are all that exist.
    #[must_use]
    pub fn loss(&self, pods: &[Pod]) -> Option<String> {
        let cause = |pod: &Pod| self.cause_of_loss(pod);
        let keeps = |pod: &Pod| cause(pod).is_none();
        let has_primary_elsewhere = self.found.as_ref().is_some_and(Recognised::has_only_replicas);
        let has_sound_primary = pods.iter().any(|pod| pod.is_primary == Some(true) && keeps(pod));
        // A replica with an error may have lost its primary, and be the last copy.
        let copies_again = |pod: &Pod| match pod.is_primary {
            _ if pod.has_other_error() => false,
            Some(true) => false,
            Some(false) => has_primary_elsewhere || has_sound_primary,
            None => has_primary_elsewhere,
        };
        let lost = || pods.iter().filter(|pod| pod.restarts && !keeps(pod) && !copies_again(pod));
        let first = lost().min_by_key(|pod| pod.is_primary != Some(true))?;
        let set = self.set.name();
        let why = cause(first)?;
        let is_alone = self.set.replicas() <= 1 && guardian_recognition::group(self.set, self.around).is_empty();
        let is_certain = self.doubt(first).as_ref() != Some(&why) && first.error_of_inspect(NO_STOP_SIGNAL) != Some(&why);
        let what = match first.is_primary {
            _ if !is_certain => format!("a restart may lose data of StatefulSet {set}"),
            _ if is_alone => format!("a restart empties StatefulSet {set}"),
            Some(true) => {
                format!("a restart empties the primary {}, and its replicas can then copy the empty database", first.name)
            }
            _ => format!("a restart empties the pods of StatefulSet {set}, and nothing shows that they get their data back"),
        };
        Some(format!("{what}. {why}"))
    }
}

fn is_named_for_data(mount: &Mount) -> bool {
    let mut words = [mount.volume(), mount.path()].into_iter().flat_map(|name| name.split(['/', '-', '_']));
    words.any(|word| ["data", "datadir", "db"].contains(&word))
}

fn is_scratch(volume: &Volume) -> bool {
    volume.empty_dir().is_some() || volume.ephemeral().is_some()
}

/// Arbiters and routers have no data, and some servers have none unless they are told so.
fn stores_data(found: &Recognised<'_>) -> bool {
    let phrases = &found.database.description.stores_with;
    !matches!(found.arrangement, Arrangement::WithoutData(_))
        && (phrases.is_empty() || phrases.iter().any(|phrase| found.settings.says(phrase)))
}

/// Whether a Redis starts without snapshots and without an append-only file. Bitnami's image has that file unless it is turned off.
fn seems_to_save_nothing(found: &Recognised<'_>) -> bool {
    let settings = &found.settings;
    if !found.database.has(Logic::Redis) {
        return false;
    }
    let Some(rules) = &found.database.description.durability else { return false };
    let says = |phrases: &[String]| phrases.iter().any(|phrase| settings.says(phrase));
    let has_file = says(&rules.on_with) || found.container.image().contains("bitnami") && !says(&rules.off_with);
    let points = [settings.after("--save"), settings.after("\nsave ")].concat();
    let is_empty = |rest: &&str| rest.trim().is_empty() || rest.starts_with(" __");
    settings.is_complete() && !has_file && !points.is_empty() && points.iter().all(is_empty)
}

#[cfg(test)]
mod tests;
