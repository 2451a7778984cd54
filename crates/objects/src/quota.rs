//! What the ResourceQuotas and LimitRanges of a namespace allow.

use std::collections::BTreeMap;
use std::iter::Sum;

use serde_json::{Value, json};

use crate::quantity::{self, Resource};
use crate::{Claim, Container, Object, Pod, PodSpec};

models! {
    /// A ResourceQuota.
    ResourceQuota like core::ResourceQuota {
        hard: Option<&Value> = "/spec/hard";
        scopes: Vec<&str> = "/spec/scopes";
        scope_rules: &[ScopeRule] = "/spec/scopeSelector/matchExpressions";
        used: Option<&Value> = "/status/used";
    }

    /// A condition for the pods that a quota counts.
    ScopeRule like core::ScopedResourceSelectorRequirement {
        scope_name: &str = "/scopeName";
        operator: &str = "/operator";
        values, values_mut: Vec<&str> = "/values";
    }

    /// A LimitRange.
    LimitRange like core::LimitRange {
        rules: &[LimitRule] = "/spec/limits";
    }

    /// What a LimitRange demands of containers, pods or PVCs.
    LimitRule like core::LimitRangeItem {
        min: Option<&Value> = "/min";
        max: Option<&Value> = "/max";
        default_limits: Option<&Value> = "/default";
        default_requests: Option<&Value> = "/defaultRequest";
        max_limit_request_ratio: Option<&Value> = "/maxLimitRequestRatio";
    }
}

kind!(ResourceQuota like core::ResourceQuota);
kind!(LimitRange like core::LimitRange);

/// The resources of a container.
const RESOURCES: [&str; 3] = ["cpu", "memory", "ephemeral-storage"];

/// Amounts by their names in a quota, such as `requests.cpu` or `pods`. CPU is in thousandths.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Amounts(pub BTreeMap<String, u64>);

/// The ResourceQuotas and LimitRanges of a namespace.
#[derive(Clone, Debug, Default)]
pub struct NamespaceLimits {
    /// Its ResourceQuotas.
    pub quotas: Vec<ResourceQuota>,
    /// Its LimitRanges.
    pub ranges: Vec<LimitRange>,
    /// Whether the caller may not read them.
    pub is_unknown: bool,
    /// Whether an admission policy refuses pods without a CPU limit.
    pub admission_demands_cpu_limit: bool,
}

/// Reads a quantity from a map of them. A manifest may have a number in the place of the text.
pub(crate) fn amount_in(amounts: Option<&Value>, name: &str) -> Option<u64> {
    let value = amounts?.get(name)?;
    let written = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    quantity::parse(&written, if name.ends_with("cpu") { Resource::Cpu } else { Resource::Memory })
}

impl Amounts {
    /// The amount with this name, or 0.
    pub fn get(&self, name: &str) -> u64 {
        self.0.get(name).copied().unwrap_or_default()
    }

    /// An amount with this name as a quantity.
    pub fn written(name: &str, amount: u64) -> String {
        match name {
            _ if name.ends_with("cpu") => quantity::text(amount, Resource::Cpu),
            _ if name.ends_with("memory") || name.ends_with("storage") => quantity::size(amount),
            _ => amount.to_string(),
        }
    }

    /// The field `resources` of a container with these requests and limits.
    pub fn as_resources(&self) -> Value {
        let of = |prefix: &str| -> BTreeMap<&str, String> {
            self.0.iter().filter_map(|(name, amount)| Some((name.strip_prefix(prefix)?, Self::written(name, *amount)))).collect()
        };
        json!({"requests": of("requests."), "limits": of("limits.")})
    }

    fn combined(mut self, other: Self, combine: fn(u64, u64) -> u64) -> Self {
        for (name, amount) in other.0 {
            self.0.entry(name).and_modify(|own| *own = combine(*own, amount)).or_insert(amount);
        }
        self
    }

    fn with_one(mut self, resource: &str) -> Self {
        self.0.extend([(resource.to_owned(), 1), (format!("count/{resource}"), 1)]);
        self
    }
}

impl Sum for Amounts {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, next| sum.combined(next, u64::saturating_add))
    }
}

impl NamespaceLimits {
    /// Whether a container without a CPU limit would be refused, or would get one by default.
    pub fn demands_cpu_limit(&self) -> bool {
        let is_counted = self.quotas.iter().filter_map(ResourceQuota::hard).any(|hard| hard.get("limits.cpu").is_some());
        let is_ruled = |rule: &LimitRule| {
            let bounds = [rule.max(), rule.default_limits(), rule.max_limit_request_ratio()];
            bounds.into_iter().flatten().any(|bound| bound.get("cpu").is_some())
        };
        self.is_unknown || self.admission_demands_cpu_limit || is_counted || self.range_items().any(is_ruled)
    }

    /// Whether a container may request less than its template says, and keep its limits.
    pub fn allows_lower_requests(&self) -> bool {
        !self.is_unknown && self.range_items().all(|item| item.max_limit_request_ratio().is_none())
    }

    /// Raises the requests and limits of a container to the least that a LimitRange allows.
    pub fn at_least_minimum(&self, mut container: Amounts) -> Amounts {
        for (name, own) in &mut container.0 {
            let resource = name.rsplit('.').next().unwrap_or_default();
            let minimums = self.range_items().filter_map(|item| amount_in(item.min(), resource));
            *own = minimums.fold(*own, u64::max);
        }
        container
    }

    /// The requests and limits of a container, with the defaults that it would get.
    pub fn of_container(&self, container: &Container) -> Amounts {
        let mut amounts = Amounts::default();
        for resource in RESOURCES {
            let own_request = amount_in(container.resources().requests(), resource);
            let own_limit = amount_in(container.resources().limits(), resource);
            let default_request = self.range_items().find_map(|rule| amount_in(rule.default_requests(), resource));
            let default_limit = self.range_items().find_map(|rule| amount_in(rule.default_limits(), resource));
            let request = own_request.or(own_limit).or(default_request);
            let limit = own_limit.or(default_limit);
            amounts.0.extend(request.map(|request| (format!("requests.{resource}"), request)));
            amounts.0.extend(limit.map(|limit| (format!("limits.{resource}"), limit)));
        }
        amounts
    }

    /// What a pod takes of a quota and of its node.
    pub fn of_pod(&self, pod: &PodSpec) -> Amounts {
        let lasting = pod.containers().iter().chain(pod.init_containers().iter().filter(|init| init.is_sidecar()));
        let running: Amounts = lasting.map(|container| self.of_container(container)).sum();
        pod.init_containers().iter().fold(running, |most, init| most.combined(self.of_container(init), u64::max)).with_one("pods")
    }

    fn of_object(&self, object: &Object) -> Amounts {
        if let Some(pod) = object.as_kind::<Pod>() {
            return self.of_pod(pod.spec());
        }
        if let Some(claim) = object.as_kind::<Claim>() {
            let own =
                Amounts([("requests.storage".to_owned(), claim.requested_bytes())].into()).with_one("persistentvolumeclaims");
            let class = claim.class().unwrap_or_default();
            let of_class = own.0.iter().map(|(name, amount)| (format!("{class}.storageclass.storage.k8s.io/{name}"), *amount));
            return [Amounts(of_class.collect()), own].into_iter().sum();
        }
        match object.kind() {
            "NetworkPolicy" => Amounts::default().with_one("networkpolicies.networking.k8s.io"),
            kind => Amounts::default().with_one(&format!("{}s", kind.to_lowercase())),
        }
    }

    /// The totals that each quota would have to allow for the objects `added`, as far as it allows less. The pods in `stopped` have ended
    /// by then, and those in `deleted` are gone. The key is the name of the quota and of the amount.
    pub fn exceeded(&self, added: &[&Object], stopped: &[&Object], deleted: &[&Object]) -> BTreeMap<(String, String), u64> {
        let mut exceeded = BTreeMap::new();
        for quota in &self.quotas {
            let total = |objects: &[&Object]| -> Amounts {
                objects.iter().filter(|object| is_in_scope(quota, object)).map(|object| self.of_object(object)).sum()
            };
            let mut of_stopped = total(stopped);
            of_stopped.0.remove("count/pods");
            let freed: Amounts = [of_stopped, total(deleted)].into_iter().sum();
            let wanted = total(added);
            for (key, _) in quota.hard().and_then(Value::as_object).into_iter().flatten() {
                let full_key = if RESOURCES.contains(&key.as_str()) { format!("requests.{key}") } else { key.clone() };
                let used = amount_in(quota.used(), key).unwrap_or_default();
                let needed = used.saturating_sub(freed.get(&full_key)).saturating_add(wanted.get(&full_key));
                if wanted.get(&full_key) > 0 && amount_in(quota.hard(), key).is_some_and(|hard| needed > hard) {
                    exceeded.insert((quota.name().to_owned(), key.clone()), needed);
                }
            }
        }
        exceeded
    }

    fn range_items(&self) -> impl Iterator<Item = &LimitRule> {
        self.ranges.iter().flat_map(LimitRange::rules)
    }
}

/// Whether a quota counts an object. The pods of a database have resources, and no deadline.
fn is_in_scope(quota: &ResourceQuota, object: &Object) -> bool {
    let class = object.as_kind::<Pod>().and_then(|pod| pod.spec().priority_class());
    let matches = |scope: &str, rule: &ScopeRule| {
        let is_listed = class.is_some_and(|class| rule.values().contains(&class));
        match (scope, rule.operator()) {
            ("PriorityClass", "In") => is_listed,
            ("PriorityClass", "NotIn") => !is_listed,
            ("PriorityClass", "DoesNotExist") => class.is_none(),
            ("PriorityClass", _) => class.is_some(),
            _ => ["NotTerminating", "NotBestEffort"].contains(&scope),
        }
    };
    quota.scopes().into_iter().all(|scope| matches(scope, ScopeRule::absent()))
        && quota.scope_rules().iter().all(|rule| matches(rule.scope_name(), rule))
}
