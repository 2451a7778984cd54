//! The metrics that the pods report, for Prometheus.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use guardian_cluster::clock::Clock;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::{Sample, Usage};
use guardian_lifecycle::metric::{Place, Served, Wanted, judge, windows};
use guardian_lifecycle::{Gauge, Measured, Pod, rule_key};
use guardian_policy::probe::Failure;
use guardian_policy::{Condition, Metric, Policy};
use jiff::Timestamp;

use super::query::{Container, ContainerQueries, Query};
use super::roles::before;

/// All application metrics with their last values. Clones share the same data. Empty in a process that does not lead.
#[derive(Clone)]
pub struct Samples {
    clock: Clock,
    served: Arc<Mutex<Served>>,
    /// What rules evaluate, by StatefulSet, as long as its pods are queried.
    watched: Arc<Mutex<BTreeMap<SetKey, RuleValues>>>,
}

/// What the rules of a StatefulSet evaluate.
struct RuleValues {
    /// Since when its pods have been queried without interruption.
    since: Timestamp,
    gauges: BTreeMap<String, Gauge>,
}

impl Samples {
    /// Without any metrics.
    #[must_use]
    pub fn new(clock: Clock) -> Self {
        Self { clock, served: Arc::default(), watched: Arc::default() }
    }

    /// All metrics in Prometheus' text format. None of them is in a registry.
    #[must_use]
    pub fn text(&self) -> String {
        self.served.lock().text(self.clock.now())
    }

    /// Sets which pods of a StatefulSet are queried for which metrics.
    pub(super) fn keep(&self, set: &SetKey, policy: Option<&Policy>, asked: &BTreeMap<Container, ContainerQueries>) {
        let mut wanted = Wanted {
            policy: policy.map(|policy| policy.name.clone()).unwrap_or_default(),
            metrics: policy.iter().flat_map(|policy| &policy.metrics).map(|m| (m.name.clone(), Arc::clone(m))).collect(),
            windows: policy.map(|policy| windows(&policy.rules)).unwrap_or_default(),
            pods: BTreeMap::new(),
        };
        for (container, asking) in asked {
            let pod = wanted.pods.entry(container.pod_uid.clone()).or_default();
            pod.name.clone_from(&asking.pod);
            pod.containers.insert(container.name.clone());
            pod.metrics.extend(asking.queries.iter().filter_map(|query| match query {
                Query::Metric(metric) => Some(metric.name.clone()),
                Query::Role(_)
                | Query::Writes(_)
                | Query::Identity(_)
                | Query::Inspect(_)
                | Query::Usage(_)
                | Query::Reserve(_)
                | Query::Stop(_)
                | Query::Capacity(_)
                | Query::Members(..) => None,
            }));
        }
        if wanted.pods.is_empty() {
            self.watched.lock().remove(set);
        } else {
            let since = self.clock.now();
            self.watched.lock().entry(set.clone()).or_insert_with(|| RuleValues { since, gauges: BTreeMap::new() });
        }
        self.served.lock().keep(&set.namespace, &set.name, wanted);
    }

    /// Takes the result of a command. The first failure is logged, and so is the first success after it.
    pub(super) fn hear(&self, set: &SetKey, (pod_uid, pod): (&str, &str), metric: &Metric, answer: Result<&Sample, Failure>) {
        let took = answer.as_ref().map_or(Duration::ZERO, |sample| Duration::from_millis(sample.duration_ms));
        let at = before(self.clock.now(), answer.as_ref().ok().and_then(|sample| sample.age_ms));
        let reading = answer.and_then(|sample| judge(metric, sample));
        let why = reading.as_ref().err().map(|failure| failure.why.clone());
        let place = Place { namespace: &set.namespace, set: &set.name, pod_uid };
        let is_news = self.served.lock().take(place, &metric.name, reading, took, at);
        let (namespace, set, metric) = (&set.namespace, &set.name, &metric.name);
        match why {
            Some(why) if is_news => tracing::warn!(namespace, set, pod, metric, why, "a metric is not measured"),
            None if is_news => tracing::info!(namespace, set, pod, metric, "a metric is measured again"),
            _ => {}
        }
    }

    /// Takes the resource usage of a container, which is read at this interval.
    pub(super) fn uses(&self, set: &SetKey, container: &Container, usage: Usage, every: Duration) {
        let place = Place { namespace: &set.namespace, set: &set.name, pod_uid: &container.pod_uid };
        match &container.volume {
            Some(volume) => self.served.lock().takes_volume(place, volume, usage, self.clock.now()),
            None => self.served.lock().takes_usage(place, &container.name, usage, every, self.clock.now()),
        }
    }

    /// The current values for the policy's rules in these pods, and since when the pods have been queried.
    pub(crate) fn gauges(
        &self,
        set: &SetKey,
        pods: &BTreeMap<u32, Pod>,
        policy: Option<&Policy>,
    ) -> (BTreeMap<String, Gauge>, Timestamp) {
        let (served, mut all) = (self.served.lock(), self.watched.lock());
        let Some(watched) = all.get_mut(set) else { return (BTreeMap::new(), self.clock.now()) };
        let before = std::mem::take(&mut watched.gauges);
        let rules = policy.map_or(&[][..], |policy| &policy.rules);
        for (rule, pod) in rules.iter().flat_map(|rule| pods.values().map(move |pod| (rule, pod))) {
            let key = rule_key(&rule.name, &pod.uid);
            let place = Place { namespace: &set.namespace, set: &set.name, pod_uid: &pod.uid };
            let last = before.get(&key);
            let read = |measured: Option<Measured>| measured.map_or_else(|| last.copied(), |new| Gauge::read(last, rule, new));
            let gauge = match &rule.when {
                Condition::Absent { name, .. } => served.absence(place, name).map(|(since, at)| Gauge::absent(since, at)),
                // Another container may have another data volume than the one that the rule expands.
                Condition::Usage { volume: None, .. } if rule.expansion().is_some() => {
                    let container = policy.and_then(|policy| policy.container.as_ref()).unwrap_or(&pod.first_container);
                    read(served.disk(place, container))
                }
                _ => read(served.measured(place, rule)),
            };
            watched.gauges.extend(gauge.map(|gauge| (key, gauge)));
        }
        (watched.gauges.clone(), watched.since)
    }
}
