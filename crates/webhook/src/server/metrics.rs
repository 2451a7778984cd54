//! The server's metrics, in a registry of the caller.

use guardian_cluster::registered::registered;
use prometheus::{Histogram, HistogramOpts, IntCounter, IntCounterVec, IntGauge, Opts, Registry};

/// The metrics of a server. Servers that share a registry differ in the label `server`.
#[derive(Debug, Clone)]
pub struct Metrics {
    pub(super) requests: IntCounterVec,
    pub(super) seconds: Histogram,
    pub(super) connections: IntGauge,
    pub(super) closed: IntCounterVec,
    pub(super) bytes: IntGauge,
    pub(super) panics: IntCounter,
}

impl Metrics {
    /// Registers the metrics of `server`; fails if the registry already contains them.
    pub fn new(registry: &Registry, server: &str) -> Result<Self, prometheus::Error> {
        let opts = |name: &str, help: &str| Opts::new(name, help).const_label("server", server);
        // From 0.1 ms to 2 s, after which the API server gives up. Answering a review takes well under a millisecond.
        let buckets = vec![0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.1, 0.5, 2.0];
        let seconds =
            HistogramOpts::from(opts("guardian_http_request_duration_seconds", "Time from a request's head to its answer."));
        let closed = opts(
            "guardian_http_connections_closed_total",
            "Connections that the server closed, by `reason`: handshake (failed or too slow), client (without a certificate that is served), header, request, answer (too slow), idle, room (for a new one).",
        );
        let requests = opts("guardian_http_requests_total", "Answered requests, by their HTTP status in `code`.");
        let panics = opts("guardian_http_panics_total", "Requests that ended in a panic and were answered 500.");
        let connections = opts("guardian_http_connections", "Open connections.");
        let bytes = opts("guardian_http_body_bytes", "Bytes of the requests in progress.");
        Ok(Self {
            requests: registered(registry, IntCounterVec::new(requests, &["code"])?)?,
            seconds: registered(registry, Histogram::with_opts(seconds.buckets(buckets))?)?,
            connections: registered(registry, IntGauge::with_opts(connections)?)?,
            closed: registered(registry, IntCounterVec::new(closed, &["reason"])?)?,
            bytes: registered(registry, IntGauge::with_opts(bytes)?)?,
            panics: registered(registry, IntCounter::with_opts(panics)?)?,
        })
    }
}
