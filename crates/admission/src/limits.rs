//! What a namespace demands of its pods: its LimitRanges and ResourceQuotas, as far as they can forbid a pod because of one more container.

use std::collections::BTreeMap;

use guardian_objects::{LimitRange, Object, ResourceQuota, ScopeRule, quantity};
use guardian_policy::Resource;
use serde::Deserialize;

/// The LimitRanges and ResourceQuotas of a namespace.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Limits {
    ranges: Vec<Range>,
    quotas: Vec<Quota>,
    /// `false` if they could not be read.
    is_known: bool,
}

type Amounts = BTreeMap<String, String>;

/// An item of a LimitRange.
#[derive(Clone, Debug, PartialEq, Deserialize)]
struct Range {
    r#type: String,
    #[serde(default)]
    min: Amounts,
    #[serde(default)]
    max: Amounts,
}

/// A ResourceQuota.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
struct Quota {
    #[serde(default)]
    spec: QuotaSpec,
    #[serde(default)]
    status: QuotaStatus,
    #[serde(skip)]
    depends_on_priority: bool,
}

impl Quota {
    fn read(quota: &ResourceQuota) -> Option<Self> {
        let mut scopes = quota.scopes().into_iter().chain(quota.scope_rules().iter().map(ScopeRule::scope_name));
        let depends_on_priority = scopes.any(|scope| scope == "PriorityClass");
        Some(Self { depends_on_priority, ..Self::deserialize(quota.as_json()).ok()? })
    }
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
struct QuotaSpec {
    #[serde(default)]
    scopes: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
struct QuotaStatus {
    #[serde(default)]
    hard: Amounts,
    #[serde(default)]
    used: Amounts,
}

/// A resource, as containers name it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Named(pub(super) &'static str);

impl Named {
    pub(super) fn parse(self, text: &str) -> Option<u64> {
        quantity::parse(text, self.unit())
    }

    pub(super) fn text(self, amount: u64) -> String {
        quantity::text(amount, self.unit())
    }

    fn unit(self) -> Resource {
        if self.0 == "cpu" { Resource::Cpu } else { Resource::Memory }
    }

    fn of(self, amounts: &Amounts) -> Option<u64> {
        self.parse(amounts.get(self.0)?)
    }
}

impl Limits {
    /// Reads the LimitRanges and ResourceQuotas among these objects.
    pub fn read<'o>(objects: impl IntoIterator<Item = &'o Object>) -> Self {
        let mut limits = Self { is_known: true, ..Self::default() };
        for object in objects {
            if let Some(range) = object.as_kind::<LimitRange>() {
                limits.ranges.extend(range.rules().iter().filter_map(|rule| Range::deserialize(rule.as_json()).ok()));
            }
            limits.quotas.extend(object.as_kind().and_then(Quota::read));
        }
        limits
    }

    /// Whether it is certain that no LimitRange forbids small requests.
    pub(super) const fn allow_any_request(&self) -> bool {
        self.is_known && self.ranges.is_empty()
    }

    /// Whether no quota depends on the PriorityClass, if that is known. Otherwise another class could have a pod refused, or let it
    /// escape its quota.
    pub(super) fn ignore_priorities(&self) -> Option<bool> {
        self.is_known.then(|| !self.quotas.iter().any(|quota| quota.depends_on_priority))
    }

    /// Whether containers without resources get some.
    pub(super) fn fills_in(&self) -> bool {
        self.of("Container").next().is_some()
    }

    /// The amount nearest to `usual` that a container may have.
    pub(super) fn fitted(&self, resource: Named, usual: u64) -> u64 {
        let least = self.of("Container").filter_map(|range| resource.of(&range.min)).max();
        let most = self.of("Container").filter_map(|range| resource.of(&range.max)).min();
        usual.max(least.unwrap_or_default()).min(most.unwrap_or(u64::MAX))
    }

    /// The amount that all containers of a pod may have together.
    pub(super) fn most_of_a_pod(&self, resource: Named) -> Option<u64> {
        self.of("Pod").filter_map(|range| resource.of(&range.max)).min()
    }

    /// The amount of requests or limits (`kind`) that the quotas leave for further pods.
    pub(super) fn left(&self, kind: &str, resource: Named) -> Option<u64> {
        let keys = [format!("{kind}.{}", resource.0), resource.0.to_owned()];
        let keys = if kind == "requests" { &keys[..] } else { &keys[..1] };
        // Pods of a StatefulSet never end by themselves, and those with requests are not BestEffort.
        let applies = |quota: &&Quota| !quota.spec.scopes.iter().any(|scope| scope == "Terminating" || scope == "BestEffort");
        let left = |QuotaStatus { hard, used }: &QuotaStatus, key: &str| {
            Some(resource.parse(hard.get(key)?)?.saturating_sub(resource.parse(used.get(key)?)?))
        };
        self.quotas.iter().filter(applies).flat_map(|quota| keys.iter().filter_map(move |key| left(&quota.status, key))).min()
    }

    fn of(&self, r#type: &'static str) -> impl Iterator<Item = &Range> {
        self.ranges.iter().filter(move |range| range.r#type == r#type)
    }
}
