//! The configuration of `guardian-hook agent`.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{MAX_ANSWER, MAX_PROBES, MAX_TIMEOUT_MS, PROTOCOL, Probe, impossible};

/// Name of the file in `/guardian` with an [`Agenda`]; at most [`MAX_PUT`](super::MAX_PUT) bytes of JSON.
pub const AGENDA: &str = "agent.json";

/// TCP port on which the agent listens, on all addresses of its pod.
pub const AGENT_PORT: u16 = 9188;

/// Path for the controller: lines of [`Collected`](super::Collected), starting with an [`Agent`](super::Collected::Agent).
pub const COLLECT_PATH: &str = "/collect";

/// Path for Prometheus.
pub const METRICS_PATH: &str = "/metrics";

/// The probes that an agent runs regularly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Agenda {
    /// [`PROTOCOL`] of the sender.
    pub version: u32,
    /// Identifies this agenda.
    pub revision: String,
    /// Additional environment variables for every command; those of its probe take precedence.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// At most [`MAX_PROBES`], with different names.
    pub questions: Vec<Repeated>,
}

/// A probe with its interval.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Repeated {
    /// The probe; at most [`MAX_ANSWER`] bytes of its output are returned.
    pub probe: Probe,
    /// Interval in milliseconds, 1 to [`MAX_TIMEOUT_MS`].
    pub every_ms: u64,
    /// The metric that is served at [`METRICS_PATH`]; absent if the probe is not a metric.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metric: Option<Family>,
}

/// A metric with all of its series.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Family {
    /// Its name.
    pub name: String,
    /// Its type.
    #[serde(rename = "type")]
    pub kind: MetricKind,
    /// Its help text.
    #[serde(default)]
    pub help: String,
    /// Names of its labels, in addition to those that identify the pod.
    #[serde(default)]
    pub labels: Vec<String>,
}

impl Agenda {
    /// The first invalid value in the agenda, if there is one.
    #[must_use]
    pub fn fault(&self) -> Option<String> {
        if self.version == 0 || self.version > PROTOCOL {
            return Some(format!("version {} is not understood, {PROTOCOL} is", self.version));
        }
        if self.questions.len() > MAX_PROBES {
            return Some(format!("questions must be at most {MAX_PROBES}"));
        }
        let of_question = |Repeated { probe, every_ms, .. }: &Repeated| {
            let output =
                (probe.max_output == 0 || probe.max_output > MAX_ANSWER).then(|| format!("maxOutput must be 1 to {MAX_ANSWER}"));
            let every = (*every_ms == 0 || *every_ms > MAX_TIMEOUT_MS).then(|| format!("everyMs must be 1 to {MAX_TIMEOUT_MS}"));
            let fault = output.or(every).or_else(|| impossible(probe.timeout_ms, &probe.env));
            fault.map(|fault| format!("probe {:?}: {fault}", probe.name))
        };
        self.questions.iter().find_map(of_question)
    }
}

/// The type of a metric in Prometheus.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum MetricKind {
    /// Can go up and down.
    Gauge,
    /// Only increases.
    Counter,
}
