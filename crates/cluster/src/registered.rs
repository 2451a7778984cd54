//! Metrics that are exported. Creating one fails if the registry already has one of its name.

use prometheus::core::Collector;
use prometheus::{Error, Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge, Opts, Registry};

/// Registers a metric and returns it.
pub fn registered<M: Collector + Clone + 'static>(registry: &Registry, metric: M) -> Result<M, Error> {
    registry.register(Box::new(metric.clone()))?;
    Ok(metric)
}

/// A gauge without labels.
pub fn gauge(registry: &Registry, name: &str, help: &str) -> Result<IntGauge, Error> {
    registered(registry, IntGauge::new(name, help)?)
}

/// A counter without labels.
pub fn counter(registry: &Registry, name: &str, help: &str) -> Result<IntCounter, Error> {
    registered(registry, IntCounter::new(name, help)?)
}

/// One counter for each value of these labels.
pub fn counters(registry: &Registry, name: &str, help: &str, labels: &[&str]) -> Result<IntCounterVec, Error> {
    registered(registry, IntCounterVec::new(Opts::new(name, help), labels)?)
}

/// A histogram without labels.
pub fn histogram(registry: &Registry, name: &str, help: &str, buckets: Vec<f64>) -> Result<Histogram, Error> {
    registered(registry, Histogram::with_opts(HistogramOpts::new(name, help).buckets(buckets))?)
}

/// One histogram for each value of this label.
pub fn histograms(
    registry: &Registry,
    (name, label): (&str, &str),
    help: &str,
    buckets: Vec<f64>,
) -> Result<HistogramVec, Error> {
    registered(registry, HistogramVec::new(HistogramOpts::new(name, help).buckets(buckets), &[label])?)
}
