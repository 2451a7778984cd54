//! Parses a ConfigMap that has the whole policy, without `from`, into a [`Policy`], or lists everything that is wrong with it.
//!
//! `hooks`, `failover`, `rules`, `volumes`, `backup`, `drill` and `runtime` (role, metrics, traffic, updates) check those parts; `program`, `cron` and `scalars` the values in them.

mod backup;
mod cron;
mod drill;
mod failover;
mod hooks;
mod program;
mod rules;
mod runtime;
mod scalars;
mod volumes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use guardian_objects::names::POLICY_KEY;
use guardian_policy_text::shared::SharedFunctions;
pub use scalars::duration;
use serde_saphyr::Location;

use super::hook::{Hook, When};
use super::hooks::{Hooks, WrittenHooks};
use super::limits::{API_VERSION, EVICTIONS_WAIT, KIND, MAX_TIMEOUT, READY_WITHIN};
use super::parts::{Group, Inject, Metric, Protect};
use super::problem::{Invalid, PolicyError, Problem};
use super::schema::{self, Document, Operator};
use super::selector::{Requirement, Selector};
use super::written::value::Spanned;
use super::{Engine, Origin, Policy, size, yaml};

/// Parses the `data` of the policy ConfigMap `name`. The caller adds the digest, which is that of the user's own ConfigMap.
pub(super) fn parse_whole(name: &str, data: &BTreeMap<String, String>) -> Result<Policy, Invalid> {
    parse_written_out(name, data, None)
}

/// Like [`parse_whole`]. `from` is the built-in policy that has been written into the text.
pub(super) fn parse_written_out(name: &str, data: &BTreeMap<String, String>, from: Option<&Engine>) -> Result<Policy, Invalid> {
    let text = data.get(POLICY_KEY).ok_or_else(|| PolicyError::of_map(Problem::NoPolicyKey))?;
    let document = yaml::read(text)?;
    let mut check = Check {
        data,
        shared: shared_functions(&document, data)?,
        pasted_bytes: 0,
        declared: Declared::of(&document),
        errors: Vec::new(),
        doubts: Vec::new(),
        metrics: Vec::new(),
        failover_at: None,
    };
    let policy = check.policy(name, document, from);
    check.errors.sort_by_key(|error| error.place);
    if check.errors.is_empty() { Ok(policy) } else { Err(Invalid(check.errors)) }
}

/// The functions that scripts may include, if the policy has `sharedFunctions`.
fn shared_functions(document: &Document, data: &BTreeMap<String, String>) -> Result<Option<SharedFunctions>, PolicyError> {
    let Some(key) = document.shared_functions.as_ref().filter(|key| key.value) else { return Ok(None) };
    let place = yaml::place(key.referenced);
    let error = |invalid| PolicyError { place, path: "sharedFunctions".to_owned(), problem: Problem::SharedFunctions(invalid) };
    SharedFunctions::of(data).map(Some).map_err(error)
}

/// Checks what the types cannot express. Errors are collected, so that the author sees all of them at once.
struct Check<'d> {
    data: &'d BTreeMap<String, String>,
    shared: Option<SharedFunctions>,
    /// How much the shared functions have added to the scripts.
    pasted_bytes: usize,
    declared: Declared,
    errors: Vec<PolicyError>,
    /// See [`Policy::doubts`].
    doubts: Vec<PolicyError>,
    /// The document's metrics, once they are parsed.
    metrics: Vec<Arc<Metric>>,
    /// Where the hook `failover` stands.
    failover_at: Option<Location>,
}

/// What other parts of the document may refer to.
struct Declared {
    tasks: BTreeSet<String>,
    metrics: BTreeSet<String>,
    role: bool,
    ready_after: bool,
    traffic: bool,
    hooks: BTreeSet<&'static str>,
}

impl Declared {
    fn of(document: &Document) -> Self {
        Self {
            tasks: document.tasks.iter().flatten().map(|(name, _)| name.clone()).collect(),
            metrics: document.metrics.iter().flatten().map(|m| m.value.name.value.clone()).collect(),
            ready_after: document.ready_after.is_some(),
            role: document.role.is_some(),
            traffic: document.traffic.is_some(),
            hooks: document.hooks.as_ref().map(WrittenHooks::names).unwrap_or_default(),
        }
    }
}

impl Check<'_> {
    fn policy(&mut self, name: &str, document: Document, from: Option<&Engine>) -> Policy {
        self.constant("apiVersion", &document.api_version, API_VERSION);
        self.constant("kind", &document.kind, KIND);
        let ready_after = Spanned::place(&document.ready_after);
        if let Some(within) = &document.ready_within {
            self.needs("readyWithin", within.referenced, ready_after.is_some(), "readyWithin", "`readyAfter`");
        }
        let unblocks = document.update.as_ref().is_some_and(|update| matches!(update.strategy, schema::Strategy::Unblock));
        if let Some(group) = &document.group {
            let is_guarded = document.update.as_ref().is_some_and(|update| matches!(update.strategy, schema::Strategy::Guarded));
            self.needs("group", group.referenced, is_guarded, "group", "`update: {strategy: guarded}`");
        }
        match &document.from {
            // It is left only in a text that could not be written out.
            Some(from) => self.error("from", from.referenced, Problem::TooComplex),
            None => {
                for (key, at) in [("with", Spanned::place(&document.with)), ("without", Spanned::place(&document.without))] {
                    at.into_iter().for_each(|at| self.needs(key, at, false, key, "`from`"));
                }
            }
        }
        let copied = document.copy_of.as_ref().and_then(|name| self.engine(name));
        self.snapshots_by_rules(&document);
        self.metrics = self.metrics(document.metrics);
        let mut policy = Policy {
            name: name.to_owned(),
            revision: String::new(),
            digest: String::new(),
            size: size(self.data),
            origin: None,
            selector: document.selector.map(|s| self.selector(s)).unwrap_or_default(),
            sets: document.stateful_sets.map(|sets| self.set_names(sets)).unwrap_or_default(),
            group: document.group.map(|Spanned { value: group, .. }| Group {
                name: self.label("group.name".to_owned(), group.name),
                order: group.order.unwrap_or_default(),
            }),
            container: document.container.map(|c| self.label("container".to_owned(), c)),
            protect: self.protect(document.protect),
            inject: self.inject(document.inject),
            ready_after: document.ready_after.map(|ready| ready.value),
            ready_within: self.duration("readyWithin".to_owned(), document.ready_within, READY_WITHIN, MAX_TIMEOUT),
            hooks: self.hooks(document.hooks),
            role: document.role.map(|r| Arc::new(self.role(r))),
            writes: document.writes.map(|check| Arc::new(self.write_check(check))),
            identity: document.identity.map(|identity| Arc::new(self.poll("identity", identity))),
            inspect: document.inspect.map(|inspect| Arc::new(self.poll("inspect", inspect))),
            reserve: document.reserve.map(|reserve| Arc::new(self.poll("reserve", reserve))),
            stop: document.stop.map(|stop| Arc::new(self.poll("stop", stop))),
            metrics: self.metrics.clone(),
            monitor: None,
            collect: document.collect.unwrap_or_default(),
            rules: self.rules(document.rules),
            tasks: self.tasks(document.tasks),
            traffic: document.traffic.map(|t| self.traffic(t)),
            members: document.members.unwrap_or_default(),
            cache: document.cache.unwrap_or_default(),
            backup: None,
            accepted_omissions: document.accepted_omissions.unwrap_or_default(),
            update: document.update.and_then(|u| self.update(u)),
            unblocks,
            volumes: self.volumes(document.volumes),
            warn_at: document.warn_at.map(|written| self.thresholds(written)).unwrap_or_default(),
            drill: document.drill.map(|drill| Arc::new(self.drill(drill))),
            doubts: Vec::new(),
        };
        policy.monitor = document.monitor.map(|monitor| Arc::new(self.monitor(monitor, &policy)));
        policy.backup = document.backup.map(|backup| self.backup(backup, &policy, from.or(copied)));
        policy.size += self.pasted_bytes;
        policy.origin = copied.map(|engine| Origin::of_copy(engine, &policy));
        self.pod_hooks(&policy.hooks);
        self.around_failover(&policy);
        ready_after.into_iter().for_each(|at| self.ready_after(at, &policy.hooks));
        policy.doubts = std::mem::take(&mut self.doubts);
        policy.doubts.sort_by_key(|doubt| doubt.place);
        policy
    }

    /// The built-in policy that `copyOf` names.
    fn engine(&mut self, name: &Spanned<String>) -> Option<&'static Engine> {
        let engine = Engine::find(&name.value);
        if engine.is_none() {
            self.error("copyOf", name.referenced, Problem::Variant { found: name.value.clone(), expected: Engine::listed() });
        }
        engine
    }

    /// Reports rules that run the task of a snapshot, which has no command.
    fn snapshots_by_rules(&mut self, document: &Document) {
        let snapshots = document.tasks.iter().flatten().filter(|(_, task)| task.value.snapshot.as_ref().is_some_and(|s| s.value));
        let snapshots: BTreeSet<&String> = snapshots.map(|(name, _)| name).collect();
        for (n, rule) in document.rules.iter().flat_map(|rules| &rules.value).enumerate() {
            let done = rule.value.actions.value.iter().enumerate().filter_map(|(n, action)| match &action.value {
                schema::Action::Run(task) => Some((format!("do[{n}]"), task)),
                _ => None,
            });
            let undone = rule.value.undo.iter().flatten().enumerate().map(|(n, undo)| (format!("undo[{n}]"), &undo.run));
            for (path, task) in done.chain(undone).filter(|(_, task)| snapshots.contains(&task.value)) {
                let why = "a rule runs a command, and this task has none. Snapshots are taken on its `schedule`, or by `guardian snapshot`";
                let problem = Problem::NotHere { key: "run", hook: "snapshot: true", why };
                self.error(format!("rules[{n}].{path}.run"), task.referenced, problem);
            }
        }
    }

    /// Reports an error unless what `path` needs is there.
    fn needs(&mut self, path: impl Into<String>, at: Location, there: bool, what: &str, needed: &'static str) {
        if !there {
            self.error(path, at, Problem::Needs { what: what.to_owned(), needed });
        }
    }

    /// Reports those of the keys that are there, although they have no meaning for `hook`.
    fn not_here(&mut self, path: &str, hook: &'static str, why: &'static str, keys: &[(&'static str, Option<Location>)]) {
        for (key, location) in keys {
            let Some(location) = location else { continue };
            self.error(format!("{path}.{key}"), *location, Problem::NotHere { key, hook, why });
        }
    }

    fn error(&mut self, path: impl Into<String>, location: Location, problem: Problem) {
        self.errors.push(PolicyError { place: yaml::place(location), path: path.into(), problem });
    }

    /// Notes what is valid, but hardly meant; once, if several hooks name the same script.
    fn doubt(&mut self, path: impl Into<String>, location: Location, problem: Problem) {
        if self.doubts.iter().all(|doubt| doubt.problem != problem) {
            self.doubts.push(PolicyError { place: yaml::place(location), path: path.into(), problem });
        }
    }

    fn constant(&mut self, path: &str, value: &Spanned<String>, expected: &'static str) {
        if value.value != expected {
            self.error(path, value.referenced, Problem::Expected { found: value.value.clone(), expected });
        }
    }

    fn set_names(&mut self, sets: Spanned<Vec<Spanned<String>>>) -> BTreeSet<String> {
        self.not_empty("statefulSets", &sets);
        sets.value.into_iter().enumerate().map(|(n, name)| self.subdomain(format!("statefulSets[{n}]"), name)).collect()
    }

    fn selector(&mut self, selector: schema::LabelSelector) -> Selector {
        let mut requirements = Vec::new();
        for (n, e) in selector.match_expressions.unwrap_or_default().into_iter().enumerate() {
            let values = e.values.unwrap_or_default().into_iter().collect::<BTreeSet<_>>();
            let mut wrong = |name, problem| {
                self.error(format!("selector.matchExpressions[{n}]"), e.operator.referenced, Problem::BadOperator(name, problem));
            };
            match (e.operator.value, values.is_empty()) {
                (Operator::In, false) => requirements.push(Requirement::In(e.key, values)),
                (Operator::NotIn, false) => requirements.push(Requirement::NotIn(e.key, values)),
                (Operator::Exists, true) => requirements.push(Requirement::Exists(e.key)),
                (Operator::DoesNotExist, true) => requirements.push(Requirement::DoesNotExist(e.key)),
                (Operator::In, true) => wrong("In", "needs `values`: a list of the label's possible values"),
                (Operator::NotIn, true) => wrong("NotIn", "needs `values`: a list of the values that the label must not have"),
                (Operator::Exists, false) => wrong("Exists", "takes no `values`: remove them"),
                (Operator::DoesNotExist, false) => wrong("DoesNotExist", "takes no `values`: remove them"),
            }
        }
        Selector { labels: selector.match_labels.unwrap_or_default(), requirements }
    }

    fn protect(&mut self, protect: Option<schema::Protect>) -> Protect {
        let Some(protect) = protect else { return Protect::default() };
        if let Some(budget) = protect.disruption_budget.as_ref().filter(|b| b.value) {
            let there = protect.quorum.is_some();
            self.needs("protect.disruptionBudget", budget.referenced, there, "disruptionBudget", "`protect.quorum`");
        }
        Protect {
            priority_class_name: protect.priority_class_name.map(|p| self.subdomain("protect.priorityClassName".to_owned(), p)),
            overrides: protect.overrides.unwrap_or_default(),
            quorum: protect.quorum.and_then(|q| self.quorum("protect.quorum", &q)),
            disruption_budget: protect.disruption_budget.is_some_and(|b| b.value),
            min_replicas: protect.min_replicas.map(|n| self.at_least_one("protect.minReplicas".to_owned(), &n)),
            deletion: protect.deletion.unwrap_or_default(),
            namespace: protect.namespace.unwrap_or_default(),
            spread: protect.spread.map(|s| self.spread(s)).unwrap_or_default(),
            evictions_wait: self.duration_or_none(
                "protect.evictionsWait".to_owned(),
                protect.evictions_wait,
                EVICTIONS_WAIT,
                MAX_TIMEOUT,
            ),
        }
    }

    fn spread(&mut self, keys: Spanned<Vec<Spanned<String>>>) -> Vec<String> {
        self.not_empty("protect.spread", &keys);
        let mut known = BTreeSet::new();
        for (n, key) in keys.value.iter().enumerate() {
            let path = format!("protect.spread[{n}]");
            if !scalars::is_qualified_name(&key.value) {
                self.error(path, key.referenced, Problem::NotALabelKey(key.value.clone()));
            } else if !known.insert(key.value.clone()) {
                self.error(path, key.referenced, Problem::Twice { what: "topology key", name: key.value.clone() });
            }
        }
        keys.value.into_iter().map(|key| key.value).collect()
    }

    fn inject(&mut self, inject: Option<schema::Inject>) -> Inject {
        let Some(inject) = inject else { return Inject::default() };
        Inject {
            init_order: inject.init_order.map(|o| self.init_order("inject.initOrder", &o)).unwrap_or_default(),
            own_pre_stop: inject.own_pre_stop,
            shell: inject.shell.map(|image| self.image("inject.shell", image)),
            in_memory: inject.in_memory.unwrap_or_default(),
            needs_restart: inject.in_place == Some(false),
        }
    }

    /// The pod waits for its hook. So there must be one, it must run in the container that waits, and it must not wait for the pod to be ready.
    fn ready_after(&mut self, at: Location, hooks: &Hooks) {
        let mut needs = |there, needed| self.needs("readyAfter", at, there, "readyAfter: join", needed);
        let both: Vec<&Hook> = [&hooks.join, &hooks.rejoin].into_iter().flatten().collect();
        needs(!both.is_empty(), "`hooks.join` or `hooks.rejoin`");
        needs(both.iter().all(|hook| hook.when == When::Running), "`when: running` in `hooks.join` and `hooks.rejoin`");
        let first = both.first().map(|hook| &hook.container);
        let same = both.iter().all(|hook| Some(&hook.container) == first);
        needs(same, "the same `container` in `hooks.join` and `hooks.rejoin`: it is the one that waits");
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::{Map, Value};

    use super::schema::json_schema;

    /// Notes the keys of each type that a value uses, as `Type.key`. `of` is the schema of the value, which belongs to this type.
    fn used(value: &Value, of: &Value, name: &str, schema: &Value, keys: &mut BTreeSet<String>) {
        if let Some(name) = of["$ref"].as_str().and_then(|path| path.strip_prefix("#/$defs/")) {
            return used(value, &schema["$defs"][name], name, schema, keys);
        }
        for one in ["anyOf", "oneOf"].into_iter().filter_map(|list| of[list].as_array()).flatten() {
            used(value, one, name, schema, keys);
        }
        value.as_array().into_iter().flatten().for_each(|item| used(item, &of["items"], name, schema, keys));
        for (key, value) in value.as_object().into_iter().flatten() {
            if of["properties"].get(key).is_some() {
                keys.insert(format!("{name}.{key}"));
            }
            used(value, of["properties"].get(key).unwrap_or(&of["additionalProperties"]), name, schema, keys);
        }
    }

    #[test]
    fn the_policy_with_every_key_lacks_none() {
        let whole: Value = serde_saphyr::from_str(include_str!("testdata/whole.yaml")).unwrap();
        let schema = json_schema();
        // These are written out before the text is read, or belong to a built-in policy.
        let mut keys = BTreeSet::from([".from", ".with", ".without", ".copyOf", "Backup.pointInTime"].map(str::to_owned));
        used(&whole, &schema, "", &schema, &mut keys);
        let hook = schema["$defs"]["Hook"]["properties"].as_object().unwrap();
        let missing = |(name, of): (&str, &Value)| {
            let own = of["properties"].as_object().cloned().unwrap_or_else(Map::new);
            // Once is enough for what all hooks have.
            let own = own.into_iter().filter(|(key, _)| name == "Hook" || !hook.contains_key(key));
            own.map(|(key, _)| format!("{name}.{key}")).filter(|key| !keys.contains(key)).collect::<Vec<_>>()
        };
        let types = schema["$defs"].as_object().unwrap().iter().map(|(name, of)| (name.as_str(), of));
        let missing: Vec<String> = types.chain([("", &schema)]).flat_map(missing).collect();
        assert_eq!(missing, [""; 0], "add them to testdata/whole.yaml");
    }
}
