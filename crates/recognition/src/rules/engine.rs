//! A built-in policy: what the scripts of its engine expect of the StatefulSet, and what the user has of them.

use std::path::Path;

use guardian_objects::{Container, Mount, StatefulSet, named, names, sends_to};
use guardian_policy::{Engine, Kind, Logic, Need, Policy, Setting};

use super::login::{has_only_password_hashes, has_only_unknown_root};
use super::objects::{Breach, Guarded, Objects, Subject};
use super::rule::{ENGINE_CANNOT_WORK, ENGINE_CHANGED, ENGINE_NEEDS, ENGINE_UNSAFE, SERVER_TOO_OLD};
use crate::support::Release;
use crate::{Arrangement, Database, MissingPrograms, SENTINEL_HOST, Settings, StoredData};

/// Reports what keeps fixes from reaching the policy.
pub fn changed(policy: &Policy, subject: Subject) -> Vec<Breach> {
    let Some(origin) = &policy.origin else { return Vec::new() };
    let replaced = origin.replaced.iter().map(|script| {
        let message = format!("policy {} runs its own command in place of {script} of {}", policy.name, origin.engine);
        ENGINE_CHANGED.finding(subject, &[], message)
    });
    let replaced = replaced.chain(policy.discarded_dump().map(|message| ENGINE_CANNOT_WORK.finding(subject, &[], message)));
    let outdated = policy.outdated().map(|outdated| ENGINE_UNSAFE.finding(subject, &[], outdated.to_string()));
    replaced.chain(outdated).collect()
}

/// Finds what the built-in policy needs, and the StatefulSet lacks.
pub fn check(set: &Guarded<'_>, objects: &Objects<'_>) -> Vec<Breach> {
    let origin = set.policy.and_then(Policy::unadapted_origin);
    let (Some(origin), Some((_, container))) = (origin, set.hook_container(None)) else { return Vec::new() };
    let Some(engine) = Engine::find(origin.engine) else { return Vec::new() };
    let own = without_our_init_containers(set.set);
    let server = Server {
        container,
        spec_texts: own.keys_and_texts_of_spec(),
        has_read_only_root: own.asks_for_read_only_root(),
        settings: set.settings(container),
    };
    let needs = engine.card.needs.iter().filter_map(|need| {
        let Lack { what, is_certain } = server.lacks(need)?;
        Some(Lack { what: format!("{what}: {}", need.write), is_certain: is_certain && !need.uncertain })
    });
    let has = |logic| Database::of_engine(engine.name).is_some_and(|database| database.has(logic));
    let values = engine.card.with.iter().filter_map(|(key, setting)| match (setting.is, origin.with.get(key)) {
        (Kind::Service, value) => service(set, objects, setting, value?),
        (Kind::Folder, None) if setting.found => None,
        (Kind::Folder, value) => folder(set, &server, key, value.unwrap_or(&setting.example)),
        (Kind::Name, None) if key == SENTINEL_HOST => sentinel_host(set),
        (Kind::File, None) if key == "passwordFile" && has(Logic::Redis) => redis_password(set, &server),
        (Kind::Port | Kind::File | Kind::Name, _) => None,
    });
    let login = mysql_login(&server).filter(|_| engine.is_basic() && (has(Logic::MySql) || has(Logic::Galera)));
    let values = values.chain(login);
    // The needs are those of the present scripts.
    let is_strict = !origin.has_old_text();
    let found = |Lack { what, is_certain }| {
        let rule = if is_certain && is_strict { ENGINE_CANNOT_WORK } else { ENGINE_NEEDS };
        set.find(rule, &["spec"], format!("for {}, StatefulSet {} {what}", engine.name, set.name))
    };
    let runs_initdb = has(Logic::Postgres) && !engine.is_basic();
    let at_root = if runs_initdb { server.postgres_at_volume_root(set) } else { None };
    needs.chain(values).chain(programs(set, container)).chain(folder_of_image(set)).chain(at_root).map(found).collect()
}

/// Reports a server whose tag shows that it is older than the built-in policy supports.
pub fn server_too_old(set: &Guarded<'_>) -> Option<Breach> {
    let engine = set.policy?.engine()?.name;
    let found = set.recognised()?;
    let release = Release::of(found.database, found.container)?;
    let oldest = release.is_too_old_for(engine)?;
    let message = format!("for {engine}, StatefulSet {} runs {release}, but the policy needs {oldest} or later", set.name);
    Some(set.find(SERVER_TOO_OLD, &["spec", "template", "spec", "containers"], message))
}

/// Something that the scripts miss.
struct Lack {
    /// As the end of a sentence about the StatefulSet.
    what: String,
    /// Whether nothing outside of the files can make up for it.
    is_certain: bool,
}

/// The container in which the scripts run, and what is around it.
struct Server<'a> {
    container: &'a Container,
    /// All keys and texts in the `spec` of the StatefulSet.
    spec_texts: Vec<&'a str>,
    has_read_only_root: bool,
    settings: Settings,
}

/// The guardian's init containers have the text of scripts, whose words say nothing about the server.
fn without_our_init_containers(set: &StatefulSet) -> StatefulSet {
    let mut own = set.clone();
    if let Some(pod) = own.pod_spec_mut().get() {
        pod.init_containers_mut().retain(|container| !names::INIT_CONTAINERS.contains(&container.name()));
    }
    own
}

impl Server<'_> {
    /// `initdb` has to own its directory, and the root of a new volume belongs to root.
    fn postgres_at_volume_root(&self, set: &Guarded<'_>) -> Option<Lack> {
        let folder = Path::new(self.settings.variables().get("PGDATA")?);
        let user_of_pod = set.set.pod_spec().security_context().run_as_user_as_written();
        let user = self.container.security_context().run_as_user_as_written().or(user_of_pod)?;
        if user.as_u64()? == 0 {
            return None;
        }
        let is_root = self.container.mounts().iter().any(|mount| Path::new(mount.path()) == folder);
        let what = "has PGDATA at the root of its volume, where initdb fails on most new volumes: use a subdirectory only if no pod has data \
                    yet, because PostgreSQL would not find existing data there";
        is_root.then(|| Lack { what: what.to_owned(), is_certain: false })
    }

    fn spec_mentions(&self, word: &str) -> bool {
        if word == READ_ONLY_ROOT {
            return self.has_read_only_root;
        }
        self.spec_texts.iter().any(|text| text.contains(word))
    }

    fn lacks(&self, need: &Need) -> Option<Lack> {
        let Self { container, settings, .. } = self;
        if !need.given.is_empty() && !need.given.iter().any(|word| self.spec_mentions(word)) {
            return None;
        }
        if let Some(variable) = &need.variable
            && !settings.variables().contains_key(variable)
        {
            let unless = if settings.has_unseen_variables { ", unless envFrom sets it" } else { "" };
            return Some(Lack {
                what: format!("lacks the variable {variable}{unless}"),
                is_certain: !settings.has_unseen_variables,
            });
        }
        if let Some(port) = need.port
            && !container.ports().is_empty()
            && !container.port_numbers().any(|own| own == port)
        {
            return Some(Lack { what: format!("lacks the port {port}"), is_certain: true });
        }
        if let Some(path) = &need.mount
            && !container.mounts().iter().any(|mount| mount.path() == path)
        {
            return Some(Lack { what: format!("lacks a volume at {path}"), is_certain: true });
        }
        if let Some(word) = need.word.as_deref()
            && !self.spec_mentions(word)
            && !settings.says(word.trim_start_matches('-'))
        {
            return Some(Lack { what: format!("lacks `{word}`"), is_certain: settings.is_complete() || FIELDS.contains(&word) });
        }
        let forbidden = need.not.as_deref()?;
        // A script in a ConfigMap can have the word in a branch that never runs.
        let is_certain = self.spec_mentions(forbidden);
        (is_certain || settings.contains(forbidden)).then(|| Lack { what: format!("has `{forbidden}`"), is_certain })
    }
}

/// The one condition of an engine that names a field with its value. All others are plain words.
const READ_ONLY_ROOT: &str = r#""readOnlyRootFilesystem":true"#;

/// Words of the StatefulSet itself, which no ConfigMap can provide.
const FIELDS: [&str; 2] = ["Parallel", "runAsUser"];

/// A Service that is not among the files may be in the cluster, unless others are there.
fn service(set: &Guarded<'_>, objects: &Objects<'_>, setting: &Setting, wanted: &str) -> Option<Lack> {
    let mut selector = set.set.selector().match_labels();
    selector.extend(setting.role.clone().map(|role| (names::ROLE.to_owned(), role)));
    let like = serde_json::to_string(&selector).unwrap_or_default();
    let Some((_, service)) = objects.service(wanted) else {
        let what = format!("lacks the Service {wanted}: create it with the selector {like}");
        return (!objects.services.is_empty()).then_some(Lack { what, is_certain: false });
    };
    let own = service.selector();
    let fits = sends_to(&own, &set.pod_labels()) && own.get(names::ROLE) == setting.role.as_ref();
    let is_for_ready = !service.publishes_not_ready_addresses();
    let what = format!("needs the Service {wanted} with the selector {like}, and for ready pods only");
    (!fits || !is_for_ready).then_some(Lack { what, is_certain: true })
}

/// Reports scripts that look for the data in another folder than the server, or outside of the volume.
fn folder(set: &Guarded<'_>, server: &Server<'_>, key: &str, path: &str) -> Option<Lack> {
    let actual = set.recognised().and_then(|found| server.settings.data_folder(found.database));
    if let Some(actual) = actual.filter(|actual| *actual != path) {
        let what = format!("has its data in {actual}, but the scripts look in {path}: write `with: {{{key}: {actual}}}`");
        return Some(Lack { what, is_certain: true });
    }
    let is_claimed = |mount: &&Mount| named(set.set.claim_templates(), mount.volume()).is_some();
    let mounts: Vec<&str> = server.container.mounts().iter().filter(is_claimed).map(Mount::path).collect();
    if mounts.iter().any(|mount| Path::new(path).starts_with(mount)) {
        return None;
    }
    let first = mounts.first()?;
    let what = format!("has its volume at {first}, but the scripts look in {path}: write the folder of the data as `with.{key}`");
    Some(Lack { what, is_certain: true })
}

/// The scripts look for Sentinel in their own pod.
fn sentinel_host(set: &Guarded<'_>) -> Option<Lack> {
    let what = format!("has no Sentinel in its pods: write the name of the Sentinels' Service as `with.{SENTINEL_HOST}`");
    (set.recognised()?.arrangement == Arrangement::Sentinel { is_in_pod: false }).then_some(Lack { what, is_certain: true })
}

fn redis_password(set: &Guarded<'_>, server: &Server<'_>) -> Option<Lack> {
    let what = "has only hashes of its passwords, so the hooks cannot log in: mount the Secret with the password in the server's \
                container, or set the variable REDISCLI_AUTH there";
    has_only_password_hashes(set.set, server.container, &server.settings)
        .then(|| Lack { what: what.to_owned(), is_certain: server.settings.is_complete() })
}

fn mysql_login(server: &Server<'_>) -> Option<Lack> {
    let what =
        "has a random password for root and no other user, so the hooks cannot log in: set MYSQL_ROOT_PASSWORD to that password";
    has_only_unknown_root(&server.settings).then(|| Lack { what: what.to_owned(), is_certain: false })
}

fn programs(set: &Guarded<'_>, container: &Container) -> Option<Lack> {
    let missing = MissingPrograms::despite(set.policy?, container)?;
    let verb = match (missing.is_certain, missing.prevents_guarding()) {
        (_, true) => "cannot be guarded in",
        (true, _) => "has",
        (false, _) => "seems to have",
    };
    Some(Lack { what: format!("{verb} an image without {missing}: {}", missing.remedy()), is_certain: missing.is_certain })
}

/// Reports a hardened image whose own data folder is beside the PVC, as when a manifest was written for the official image.
fn folder_of_image(set: &Guarded<'_>) -> Option<Lack> {
    let folder = StoredData::hardened_folder_beside_claims(set.set.template())?;
    let what = format!(
        "has an image that keeps its data in {}, which is on no PVC: mount the PVC there. If the server has data already, back that up first",
        folder.display()
    );
    Some(Lack { what, is_certain: true })
}
