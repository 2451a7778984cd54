//! Role, write check, identity, metrics, traffic and updates.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use guardian_hook::metric::MetricKind;

use super::Check;
use super::failover::ROLE_TIMEOUT;
use crate::hook::{Probe, Target};
use crate::limits::{MAX_METRICS, MAX_TIMEOUT, RESERVED_LABELS};
use crate::parts::{Metric, Poll, Role, Traffic, Update};
use crate::problem::Problem;
use crate::role::is_label_value;
use crate::written::value::Spanned;
use crate::{Monitor, Policy, schema};

/// Default interval of the role and of the write check.
const EVERY_ROLE: Duration = Duration::from_secs(5);
/// Default interval of a metric, of `identity` and of `inspect`.
const EVERY_METRIC: Duration = Duration::from_secs(15);

impl Check<'_> {
    pub(super) fn role(&mut self, role: Spanned<schema::Role>) -> Role {
        let Spanned { value: r, referenced: at } = role;
        let rejoins = r.outdated.filter(|outdated| outdated.value == schema::Outdated::Rejoin);
        if let Some(outdated) = &rejoins {
            let there = self.declared.hooks.contains("rejoin");
            self.needs("role.outdated", outdated.referenced, there, "outdated: rejoin", "`hooks.rejoin`");
        }
        let is_hurried = r.timeout.is_none() && self.declared.hooks.contains("failover");
        let probe = self.probe("role", at, (r.script, r.command), r.container, r.timeout);
        Role {
            rejoins_outdated: rejoins.is_some(),
            moves_pinned: r.pinned == Some(schema::Pinned::Move),
            probe: if is_hurried { Probe { timeout: ROLE_TIMEOUT, ..probe } } else { probe },
            every: self.duration("role.every".to_owned(), r.every, EVERY_ROLE, MAX_TIMEOUT),
            env: r.env.into_iter().flatten().map(|(name, value)| self.variable("role", name, value)).collect(),
        }
    }

    pub(super) fn write_check(&mut self, check: Spanned<schema::WriteCheck>) -> Poll {
        let Spanned { value: check, referenced: at } = check;
        Poll {
            probe: self.probe("writes", at, (check.script, check.command), check.container, check.timeout),
            every: self.duration("writes.every".to_owned(), check.every, EVERY_ROLE, MAX_TIMEOUT),
            on: check.on.and_then(|on| self.on_role("writes.on", &on)),
            env: check.env.into_iter().flatten().map(|(name, value)| self.variable("writes", name, value)).collect(),
        }
    }

    /// `key` is `identity`, `inspect`, `reserve` or `stop`.
    pub(super) fn poll(&mut self, key: &str, poll: Spanned<schema::Poll>) -> Poll {
        let Spanned { value: own, referenced: at } = poll;
        Poll {
            probe: self.probe(key, at, (own.script, own.command), own.container, own.timeout),
            every: self.duration(format!("{key}.every"), own.every, EVERY_METRIC, MAX_TIMEOUT),
            on: own.on.and_then(|on| self.on_role(&format!("{key}.on"), &on)),
            env: own.env.into_iter().flatten().map(|(name, value)| self.variable(key, name, value)).collect(),
        }
    }

    pub(super) fn metrics(&mut self, metrics: Option<Vec<Spanned<schema::Metric>>>) -> Vec<Arc<Metric>> {
        let metrics = metrics.unwrap_or_default();
        if let Some(beyond) = metrics.get(MAX_METRICS) {
            self.error("metrics", beyond.referenced, Problem::TooManyMetrics(metrics.len()));
        }
        let mut names = BTreeSet::new();
        let metrics = metrics.into_iter().enumerate();
        metrics.map(|(n, m)| Arc::new(self.metric(&format!("metrics[{n}]"), m, &mut names))).collect()
    }

    fn metric(&mut self, path: &str, metric: Spanned<schema::Metric>, names: &mut BTreeSet<String>) -> Metric {
        let Spanned { value: m, referenced: at } = metric;
        let name = m.name.value;
        let problem = if !is_identifier(&name, ":") {
            Some(Problem::NotAMetric(name.clone()))
        } else if name.starts_with("guardian_") {
            Some(Problem::ReservedMetric(name.clone()))
        } else if !names.insert(name.clone()) {
            Some(Problem::Twice { what: "metric", name: name.clone() })
        } else {
            None
        };
        problem.into_iter().for_each(|p| self.error(format!("{path}.name"), m.name.referenced, p));
        Metric {
            name,
            kind: match m.kind {
                schema::MetricKind::Gauge => MetricKind::Gauge,
                schema::MetricKind::Counter => MetricKind::Counter,
            },
            help: m.help.unwrap_or_default(),
            probe: self.probe(path, at, (m.script, m.command), m.container, m.timeout),
            every: self.duration(format!("{path}.every"), m.every, EVERY_METRIC, MAX_TIMEOUT),
            labels: self.metric_labels(path, m.labels.unwrap_or_default()),
            on: m.on.and_then(|on| self.on_role(&format!("{path}.on"), &on)),
            env: m.env.into_iter().flatten().map(|(name, value)| self.variable(path, name, value)).collect(),
        }
    }

    pub(super) fn monitor(&mut self, monitor: Spanned<schema::Monitor>, policy: &Policy) -> Monitor {
        let Spanned { value: monitor, referenced: at } = monitor;
        let known: Vec<String> = policy.checks().map(|(name, _)| name).collect();
        self.needs("monitor", at, !known.is_empty(), "monitor", "a check, such as `role` or a metric");
        for check in monitor.checks.iter().flatten().filter(|check| !known.contains(&check.value)) {
            let problem = Problem::Variant { found: check.value.clone(), expected: known.join(", ") };
            self.error("monitor.checks", check.referenced, problem);
        }
        Monitor {
            program: self.program("monitor", at, monitor.script, monitor.command),
            env: monitor.env.into_iter().flatten().map(|(name, value)| self.variable("monitor", name, value)).collect(),
            checks: monitor.checks.map_or(known, |checks| checks.into_iter().map(|check| check.value).collect()),
        }
    }

    fn on_role(&mut self, path: &str, on: &Spanned<String>) -> Option<String> {
        let role = on.value.strip_prefix("role:").filter(|role| is_label_value(role));
        if role.is_some() {
            let needed = "`role`: a command that prints the role of its pod";
            self.needs(path, on.referenced, self.declared.role, &on.value, needed);
        } else {
            let problem = Problem::Variant { found: on.value.clone(), expected: "role:NAME".to_owned() };
            self.error(path, on.referenced, problem);
        }
        role.map(str::to_owned)
    }

    fn metric_labels(&mut self, path: &str, labels: Vec<Spanned<String>>) -> Vec<String> {
        let mut known = BTreeSet::new();
        for (n, label) in labels.iter().enumerate() {
            let path = format!("{path}.labels[{n}]");
            if !is_identifier(&label.value, "") || label.value.starts_with("__") {
                self.error(path, label.referenced, Problem::NotAMetricLabel(label.value.clone()));
            } else if RESERVED_LABELS.contains(&label.value.as_str()) {
                self.error(path, label.referenced, Problem::ReservedMetricLabel(label.value.clone()));
            } else if !known.insert(label.value.clone()) {
                self.error(path, label.referenced, Problem::Twice { what: "label", name: label.value.clone() });
            }
        }
        labels.into_iter().map(|label| label.value).collect()
    }

    pub(super) fn traffic(&mut self, traffic: schema::Traffic) -> Traffic {
        self.not_empty("traffic.services", &traffic.services);
        let mut services = Vec::new();
        for (n, service) in traffic.services.value.into_iter().enumerate() {
            let (path, at) = (format!("traffic.services[{n}]"), service.referenced);
            let name = self.label(path.clone(), service);
            if services.contains(&name) {
                self.error(path, at, Problem::Twice { what: "Service", name: name.clone() });
            }
            services.push(name);
        }
        Traffic { services, drain: traffic.drain.map(|drain| self.drain(drain)) }
    }

    /// `None` if Kubernetes updates the pods.
    pub(super) fn update(&mut self, update: schema::Update) -> Option<Update> {
        let (is_unblocked, recreate) =
            (matches!(update.strategy, schema::Strategy::Unblock), matches!(update.strategy, schema::Strategy::Recreate));
        let (first, last) = (Spanned::place(&update.first), Spanned::place(&update.last));
        let places = [
            ("approval", is_unblocked, Spanned::place(&update.approval)),
            ("window", is_unblocked, Spanned::place(&update.window)),
            ("snapshot", is_unblocked, Spanned::place(&update.snapshot)),
            // All at once have no order.
            ("first", is_unblocked || recreate, first),
            ("last", is_unblocked || recreate, last),
        ];
        for (key, _, place) in places.into_iter().filter(|(_, is_odd, _)| *is_odd) {
            if let Some(place) = place {
                let problem = Problem::Needs { what: key.to_owned(), needed: "`strategy: guarded`" };
                self.error(format!("update.{key}"), place, problem);
            }
        }
        let snapshot = update.snapshot.is_some_and(|snapshot| snapshot.value);
        let keep = self.keep("update", update.keep, snapshot);
        if is_unblocked {
            return None;
        }
        let (first, last) = (self.updated("first", update.first), self.updated("last", update.last));
        let window = update.window.and_then(|window| self.window("update.window", &window));
        Some(Update {
            first,
            last,
            window,
            approval: update.approval.is_some_and(|approval| approval.value),
            recreate,
            snapshot,
            keep,
        })
    }

    /// A pod that has a place of its own in the order.
    fn updated(&mut self, key: &str, named: Option<Spanned<String>>) -> Option<Target> {
        let (path, named) = (format!("update.{key}"), named?);
        if !named.value.starts_with("ordinal:") && !named.value.starts_with("role:") {
            let problem = Problem::Variant { found: named.value, expected: "ordinal:N, role:NAME".to_owned() };
            self.error(path, named.referenced, problem);
            return None;
        }
        self.target(&path, &named)
    }
}

/// Whether Prometheus allows this name for a metric (`also` is `:`) or a label (`also` is empty).
fn is_identifier(text: &str, also: &str) -> bool {
    let inner = text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || also.contains(c));
    !text.is_empty() && inner && !text.starts_with(|c: char| c.is_ascii_digit())
}
