//! A label selector, as Kubernetes defines it (`metav1.LabelSelector`).

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::LabelSelector;
use serde_json::{Value, json};

/// Labels or annotations, in any representation.
pub trait Labels {
    /// The value of a key; `None` if it is absent.
    fn value_of(&self, key: &str) -> Option<Cow<'_, str>>;
}

impl Labels for BTreeMap<String, String> {
    fn value_of(&self, key: &str) -> Option<Cow<'_, str>> {
        self.get(key).map(|value| Cow::Borrowed(value.as_str()))
    }
}

impl Labels for Option<&Value> {
    fn value_of(&self, key: &str) -> Option<Cow<'_, str>> {
        (*self)?.get(key)?.as_str().map(Cow::Borrowed)
    }
}

/// Selects objects by their labels. All requirements must hold; an empty selector selects everything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selector {
    /// Labels that must have exactly this value.
    pub labels: BTreeMap<String, String>,
    /// Further requirements.
    pub requirements: Vec<Requirement>,
}

/// One entry of `matchExpressions`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Requirement {
    /// The label exists, and its value is one of these.
    In(String, BTreeSet<String>),
    /// The label is absent, or its value is none of these.
    NotIn(String, BTreeSet<String>),
    /// The label exists.
    Exists(String),
    /// The label is absent.
    DoesNotExist(String),
}

impl Selector {
    /// Parses the selector of an object; `None` if it is not a JSON object. Entries that the API server would reject are ignored.
    #[must_use]
    pub fn read(selector: &LabelSelector) -> Option<Self> {
        let requirements = selector.match_expressions().iter().filter_map(Requirement::read).collect();
        selector.is_map().then(|| Self { labels: selector.match_labels(), requirements })
    }

    /// The same selector without any condition on these labels.
    #[must_use]
    pub fn without(mut self, keys: &[&str]) -> Self {
        self.labels.retain(|key, _| !keys.contains(&key.as_str()));
        self.requirements.retain(|requirement| !keys.contains(&requirement.key()));
        self
    }

    /// Everything that it says about these labels, as requirements in a fixed order.
    #[must_use]
    pub fn about(&self, keys: &[&str]) -> Vec<Requirement> {
        let exact = self.labels.iter().map(|(key, value)| Requirement::In(key.clone(), [value.clone()].into()));
        let mut about: Vec<_> = exact.chain(self.requirements.iter().cloned()).filter(|r| keys.contains(&r.key())).collect();
        about.sort();
        about
    }

    /// Whether an object with these labels meets all requirements.
    #[must_use]
    pub fn matches(&self, labels: &impl Labels) -> bool {
        let has = |(key, value): (&String, &String)| labels.value_of(key).is_some_and(|own| own == value.as_str());
        self.labels.iter().all(has) && self.requirements.iter().all(|r| r.holds(labels))
    }
}

impl Requirement {
    fn read(entry: &guardian_objects::Requirement) -> Option<Self> {
        let key = entry.declared_key()?.to_owned();
        let values = entry.values().into_iter().map(str::to_owned).collect();
        match entry.operator() {
            "In" => Some(Self::In(key, values)),
            "NotIn" => Some(Self::NotIn(key, values)),
            "Exists" => Some(Self::Exists(key)),
            "DoesNotExist" => Some(Self::DoesNotExist(key)),
            _ => None,
        }
    }

    fn key(&self) -> &str {
        match self {
            Self::In(key, _) | Self::NotIn(key, _) | Self::Exists(key) | Self::DoesNotExist(key) => key,
        }
    }

    /// The requirement that all other objects meet.
    #[must_use]
    pub fn negated(self) -> Self {
        match self {
            Self::In(key, values) => Self::NotIn(key, values),
            Self::NotIn(key, values) => Self::In(key, values),
            Self::Exists(key) => Self::DoesNotExist(key),
            Self::DoesNotExist(key) => Self::Exists(key),
        }
    }

    /// The entry of `matchExpressions`.
    #[must_use]
    pub fn written(&self) -> Value {
        match self {
            Self::In(key, values) => json!({"key": key, "operator": "In", "values": values}),
            Self::NotIn(key, values) => json!({"key": key, "operator": "NotIn", "values": values}),
            Self::Exists(key) => json!({"key": key, "operator": "Exists"}),
            Self::DoesNotExist(key) => json!({"key": key, "operator": "DoesNotExist"}),
        }
    }

    /// Whether an object with these labels meets it.
    pub fn holds(&self, labels: &impl Labels) -> bool {
        let value = |key: &String| labels.value_of(key);
        match self {
            Self::In(key, values) => value(key).is_some_and(|v| values.contains(v.as_ref())),
            Self::NotIn(key, values) => value(key).is_none_or(|v| !values.contains(v.as_ref())),
            Self::Exists(key) => value(key).is_some(),
            Self::DoesNotExist(key) => value(key).is_none(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(values: &[&str]) -> BTreeSet<String> {
        values.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn requirements_follow_the_rules_of_kubernetes() {
        let labels = BTreeMap::from([("app".to_owned(), "redis".to_owned())]);
        let app = || "app".to_owned();
        let tier = || "tier".to_owned();
        let cases = [
            (Requirement::In(app(), set(&["redis", "valkey"])), true),
            (Requirement::In(app(), set(&["valkey"])), false),
            (Requirement::In(tier(), set(&["db"])), false),
            (Requirement::NotIn(app(), set(&["redis"])), false),
            (Requirement::NotIn(tier(), set(&["db"])), true),
            (Requirement::Exists(app()), true),
            (Requirement::Exists(tier()), false),
            (Requirement::DoesNotExist(app()), false),
            (Requirement::DoesNotExist(tier()), true),
        ];
        for (requirement, expected) in cases {
            assert_eq!(requirement.holds(&labels), expected, "{requirement:?}");
        }
        assert!(Selector::default().matches(&labels), "no requirement selects everything");
    }

    #[test]
    fn the_selector_of_an_object_is_read_and_loses_only_the_labels_that_are_named() {
        let selector = serde_json::json!({
            "matchLabels": {"app": "redis", "pod": "redis-0"},
            "matchExpressions": [
                {"key": "app", "operator": "In", "values": ["redis", "valkey"]},
                {"key": "tier", "operator": "NotIn", "values": ["web"]},
                {"key": "pod", "operator": "Exists"},
                {"key": "old", "operator": "DoesNotExist"},
                {"key": "app", "operator": "Like", "values": ["r*"]},
            ],
        });
        let selector = Selector::read(&LabelSelector::from_json(selector)).unwrap();
        let [app, tier, pod, old] = ["app", "tier", "pod", "old"].map(str::to_owned);
        let kept = [
            Requirement::In(app, set(&["redis", "valkey"])),
            Requirement::NotIn(tier, set(&["web"])),
            Requirement::DoesNotExist(old),
        ];
        let mut all = kept.to_vec();
        all.insert(2, Requirement::Exists(pod));
        assert_eq!(selector.requirements, all);
        let labels = BTreeMap::from([("app".to_owned(), "redis".to_owned())]);
        assert_eq!(selector.without(&["pod", "other"]), Selector { labels, requirements: kept.to_vec() });
    }
}
