//! What is checked together, and what is found.

use std::borrow::Cow;
use std::cell::OnceCell;

use guardian_objects::{Container, DisruptionBudget, Object, Service, StatefulSet, Texts};
use guardian_policy::{Policy, Program, opt_out};
use serde_json::Value;

use super::Rule;
use super::index::{Index, Near};
use crate::{Recognised, Settings};

/// The objects of one namespace that were given. Others may exist in the cluster.
#[derive(Clone, Debug, Default)]
pub struct Objects<'a> {
    /// Its policies; all of them valid.
    pub policies: Vec<&'a Policy>,
    /// Whether there is a policy that cannot be used: it is invalid, has no label, or is not in a ConfigMap.
    pub has_unusable_policy: bool,
    /// Its StatefulSets.
    pub sets: Vec<&'a StatefulSet>,
    /// Its Services.
    pub services: Vec<&'a Service>,
    /// Its PodDisruptionBudgets.
    pub budgets: Vec<&'a DisruptionBudget>,
    /// Its other objects, such as ConfigMaps and Jobs, which tell what the pods do.
    pub others: Vec<&'a Object>,
    /// The names of the PriorityClasses of the cluster, which belong to no namespace.
    pub classes: Vec<&'a str>,
    /// It is built for the first check, so no object may be added after that.
    pub index: OnceCell<Index>,
}

impl<'a> Objects<'a> {
    /// The StatefulSets, each with its policy.
    pub fn guarded(&'a self) -> impl Iterator<Item = Guarded<'a>> {
        self.sets.iter().enumerate().map(|(at, set)| Guarded::new(at, set, self))
    }

    /// The StatefulSets that this policy selects, even if another one takes precedence.
    pub fn selected_by(&'a self, policy: &Policy) -> impl Iterator<Item = Guarded<'a>> {
        self.index().sets_of(&policy.name).iter().filter_map(|at| Some(Guarded::new(*at, self.sets.get(*at)?, self)))
    }

    /// The StatefulSets that this policy guards.
    pub fn guarded_by(&'a self, policy: &Policy) -> impl Iterator<Item = Guarded<'a>> {
        self.selected_by(policy).filter(|set| set.policy.is_some_and(|guard| guard.name == policy.name))
    }

    /// The Service with this name, and its index.
    pub fn service(&self, name: &str) -> Option<(usize, &'a Service)> {
        let at = self.index().service(name)?;
        Some((at, self.services.get(at)?))
    }

    fn index(&self) -> &Index {
        self.index.get_or_init(|| Index::of(&self.policies, &self.sets, &self.services, &self.budgets, &self.others))
    }
}

/// The object of a finding, as an index into the list of [`Objects`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// A policy.
    Policy(usize),
    /// A StatefulSet.
    Set(usize),
    /// A Service.
    Service(usize),
    /// A PodDisruptionBudget.
    Budget(usize),
}

/// The place of a finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The object.
    pub object: Subject,
    /// The path in the object, from the outermost member; empty for the object as a whole.
    pub path: Vec<String>,
}

/// A finding at a place in a manifest.
pub type Breach = super::Finding<Place>;

impl Rule {
    /// A finding of this rule at a path in an object.
    pub fn finding(&'static self, object: Subject, path: &[&str], message: String) -> Breach {
        let subject = Place { object, path: path.iter().map(ToString::to_string).collect() };
        Breach { rule: self, severity: self.level, subject, message, remedy: self.remedy.to_owned() }
    }
}

/// A StatefulSet and the policy that guards it, if one does.
pub struct Guarded<'a> {
    at: usize,
    /// The StatefulSet.
    pub set: &'a StatefulSet,
    /// Its name.
    pub name: &'a str,
    /// Whether its owner has excluded it from every policy.
    pub is_out: bool,
    /// The policy that guards it.
    pub policy: Option<&'a Policy>,
    /// The other policies that select it.
    pub others: Vec<&'a str>,
    objects: &'a Objects<'a>,
    recognised: OnceCell<Option<Recognised<'a>>>,
}

impl<'a> Guarded<'a> {
    fn new(at: usize, set: &'a StatefulSet, objects: &'a Objects<'a>) -> Self {
        let annotations = set.annotations();
        let is_out = opt_out::is_out(&annotations);
        let mut selecting = objects.index().policies_of(at).iter().filter_map(|at| objects.policies.get(*at).copied());
        let policy = selecting.next();
        let others = selecting.map(|other| other.name.as_str()).collect();
        Self { at, set, name: set.name(), is_out, policy, others, objects, recognised: OnceCell::new() }
    }

    /// Its database, if that is one for which there are built-in policies.
    pub fn recognised(&self) -> Option<&Recognised<'a>> {
        self.recognised.get_or_init(|| crate::recognise(self.set, &self.around()).ok()).as_ref()
    }

    /// The settings of its pods, with the variables of this container.
    pub(crate) fn settings(&self, container: &Container) -> Settings {
        Settings::of(self.set, container, &self.around())
    }

    /// The Services that can select its pods, with their indices.
    pub fn services(&self) -> impl Iterator<Item = (usize, &'a Service)> {
        self.near(|near| &near.services, &self.objects.services)
    }

    /// The PodDisruptionBudgets that can select its pods, with their indices.
    pub(crate) fn budgets(&self) -> impl Iterator<Item = (usize, &'a DisruptionBudget)> {
        self.near(|near| &near.budgets, &self.objects.budgets)
    }

    /// The StatefulSets that can share a Service or a budget with it, including itself.
    pub(crate) fn neighbours(&self) -> impl Iterator<Item = Self> {
        self.near(|near| &near.sets, &self.objects.sets).map(|(at, set)| Self::new(at, set, self.objects))
    }

    /// The objects that can matter for it.
    pub fn around(&self) -> Vec<&'a Object> {
        let sets = self.near(|near| &near.sets, &self.objects.sets);
        let others = self.near(|near| &near.others, &self.objects.others);
        sets.map(|(_, set)| &**set).chain(others.map(|(_, other)| other)).collect()
    }

    fn near<K>(&self, of_kind: fn(&Near) -> &Vec<usize>, all: &'a [&'a K]) -> impl Iterator<Item = (usize, &'a K)> {
        let indices = self.objects.index().near(self.at).map(of_kind).into_iter().flatten();
        indices.filter_map(|at| Some((*at, *all.get(*at)?)))
    }

    /// Whether its policy is a built-in one, or a copy of one.
    pub fn has_built_in_policy(&self) -> bool {
        self.policy.and_then(Policy::engine).is_some()
    }

    /// Whether its policy is a built-in one that leaves the cluster to the chart.
    pub(crate) fn has_basic_policy(&self) -> bool {
        self.policy.is_some_and(Policy::is_basic)
    }

    /// A finding at a path in this StatefulSet.
    pub fn find(&self, rule: &'static Rule, path: &[&str], message: String) -> Breach {
        rule.finding(Subject::Set(self.at), path, message)
    }

    /// Its replicas. The default of the API server is 1.
    pub fn replicas(&self) -> u64 {
        self.set.replicas_as_written().and_then(Value::as_u64).unwrap_or(1)
    }

    /// The ordinal of its first pod.
    pub(crate) fn first_ordinal(&self) -> u64 {
        self.set.first_ordinal_as_written().and_then(Value::as_u64).unwrap_or_default()
    }

    /// Whether each pod is created only once the previous one is ready. That is the default of the API server.
    pub(crate) fn is_ordered(&self) -> bool {
        ["", "OrderedReady"].contains(&self.set.pod_management_policy())
    }

    /// The containers of its template, each with its index.
    pub fn containers(&self) -> impl Iterator<Item = (String, &'a Container)> + use<'a> {
        self.set.pod_spec().containers().iter().enumerate().map(|(at, container)| (at.to_string(), container))
    }

    /// Whether the volume with this name is an emptyDir.
    pub fn is_empty_dir(&self, name: &str) -> bool {
        let mut volumes = self.set.pod_spec().volumes().iter();
        volumes.any(|volume| volume.name() == name && volume.empty_dir().is_some())
    }

    /// The container in which a hook runs that names `own`; `None` if the template does not have it.
    pub fn hook_container(&self, own: Option<&String>) -> Option<(String, &'a Container)> {
        let wanted = own.or(self.policy.and_then(|policy| policy.container.as_ref()));
        self.containers().find(|(_, container)| wanted.is_none_or(|wanted| container.name() == wanted))
    }

    /// Its own labels, by which policies select.
    pub fn labels(&self) -> Texts {
        self.set.labels()
    }

    /// The labels of its pods.
    pub fn pod_labels(&self) -> Texts {
        self.set.pod_labels()
    }
}

/// The path of a container's member in a StatefulSet.
pub fn in_container<'p>(at: &'p str, rest: &[&'p str]) -> Vec<&'p str> {
    [&["spec", "template", "spec", "containers", at], rest].concat()
}

/// What a program says, as a shell would read it.
pub fn as_shell(program: &Program) -> Cow<'_, str> {
    match program {
        Program::Command(argv) => argv.join(" ").into(),
        Program::Script { text, .. } => Cow::Borrowed(text),
    }
}
