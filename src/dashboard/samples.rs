//! Reads the controller's `/metrics` through the API server, with the caller's permissions, and keeps the last
//! 60 values of each series about a StatefulSet.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use guardian_cluster::errors;
use guardian_cluster::mutex::Mutex;
use guardian_objects::{Container, ContainerPort, Pod};
use http::{Request, StatusCode};
use http_body_util::{BodyExt as _, Limited};
use jiff::Timestamp;
use k8s_openapi::api::core::v1 as core;
use kube::api::ListParams;
use kube::client::Body;
use kube::{Api, Client};
use prometheus_parse::{Sample, Value};
use serde_json::json;

use super::config::Config;
use crate::watched::{Key, Scope};

/// Samples kept per series: 15 minutes with the default interval of 15 s.
pub(super) const POINTS: usize = 60;
/// Maximum number of series. Each takes 60 samples of 16 bytes and about 300 bytes for names, so 5,000 take 6.5 MB.
const SERIES: usize = 5_000;
/// Maximum size of a page of metrics in bytes: 100,000 lines of 160 bytes.
const PAGE: usize = 16 * 1024 * 1024;
/// Time limit for a request.
const CALL: Duration = Duration::from_secs(10);
/// Maximum number of controllers that are queried. Two are installed, and one of them has the metrics.
const CONTROLLERS: u32 = 4;
/// Port of the controller's metrics, unless its pod names another one.
const PORT: u64 = 8080;

/// The metrics read so far.
pub(super) struct Samples {
    client: Client,
    installation: String,
    scope: Scope,
    readings: Mutex<Readings>,
}

/// The metrics to show.
#[derive(Clone, Default)]
pub(super) struct Scrape {
    /// By StatefulSet.
    pub(super) sets: BTreeMap<Key, Arc<Vec<Plot>>>,
    /// Why there are none, or not all.
    pub(super) notice: Option<String>,
}

/// All stored samples, and what is shown of them.
#[derive(Default)]
struct Readings {
    kept: BTreeMap<Series, VecDeque<(Timestamp, f64)>>,
    /// Those that were told at any time: while no controller leads, no page has them.
    families: BTreeMap<String, Family>,
    /// The times of the last [`POINTS`] readings.
    times: VecDeque<Timestamp>,
    taken: Scrape,
}

/// A metric family of one StatefulSet.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Plot {
    pub(super) name: String,
    pub(super) family: Family,
    /// For each line, the pod and further labels, and its samples, oldest first.
    pub(super) lines: Vec<(String, Vec<(Timestamp, f64)>)>,
}

/// Identifies a series.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Series {
    set: Key,
    name: String,
    /// Pod and further labels, as shown.
    line: String,
}

/// Why the metrics cannot be read.
#[derive(Debug, thiserror::Error)]
enum Unread {
    #[error("{message} ({code}): this needs `list` on pods and `get` on pods/proxy in the namespace of the guardian")]
    Refused { code: u16, message: String },
    #[error("{}", errors::chain(.0))]
    Call(#[from] kube::Error),
    #[error("no answer within {} s", CALL.as_secs())]
    Silence,
    #[error("the response cannot be read, or is larger than {PAGE} bytes: {0}")]
    Page(Box<dyn std::error::Error + Send + Sync>),
    #[error("there is no controller pod in the namespace {0}")]
    NoController(String),
}

impl Samples {
    pub(super) fn new(client: Client, config: &Config) -> Self {
        let (installation, scope) = (config.installation.clone(), config.scope.clone());
        Self { client, installation, scope, readings: Mutex::default() }
    }

    /// The current metrics.
    pub(super) fn taken(&self) -> Scrape {
        self.readings.lock().taken.clone()
    }

    /// Reads the metrics of each controller.
    pub(super) async fn take(&self, now: Timestamp) {
        let read = self.read().await;
        let mut readings = self.readings.lock();
        match read {
            Ok(pages) => readings.add(&pages, &self.scope, now),
            Err(error) => readings.taken.notice = Some(format!("the controller's metrics cannot be read: {error}")),
        }
    }

    async fn read(&self) -> Result<Vec<String>, Unread> {
        let pods: Api<core::Pod> = Api::namespaced(self.client.clone(), &self.installation);
        let labelled = ListParams::default().labels("app.kubernetes.io/name=guardian-controller").fields("status.phase=Running");
        let labelled = labelled.limit(CONTROLLERS);
        let found = tokio::time::timeout(CALL, pods.list(&labelled)).await.map_err(|_| Unread::Silence)?;
        let found = found.map_err(|error| match error {
            kube::Error::Api(status) => Unread::Refused { code: status.code, message: status.message.clone() },
            other => Unread::Call(other),
        })?;
        let mut pages = Vec::new();
        let mut failed = None;
        for pod in found.items.iter().map(|pod| Pod::from_json(json!(pod))) {
            match tokio::time::timeout(CALL, self.page(&pod)).await {
                Ok(Ok(page)) => pages.push(page),
                Ok(Err(error)) => failed = Some(error),
                Err(_) => failed = Some(Unread::Silence),
            }
        }
        // It is enough if one of them answers; another may be starting or gone.
        if pages.is_empty() { Err(failed.unwrap_or_else(|| Unread::NoController(self.installation.clone()))) } else { Ok(pages) }
    }

    /// Reads the metrics of a pod through the API server's proxy.
    async fn page(&self, pod: &Pod) -> Result<String, Unread> {
        let path = format!("/api/v1/namespaces/{}/pods/{}:{}/proxy/metrics", self.installation, pod.name(), port(pod));
        let request = Request::get(path).body(Body::empty()).map_err(|error| Unread::Page(error.into()))?;
        let answer = self.client.send(request).await?;
        let status = answer.status();
        let bytes = Limited::new(answer.into_body(), PAGE).collect().await.map_err(Unread::Page)?.to_bytes();
        let text = String::from_utf8_lossy(&bytes);
        if status == StatusCode::OK {
            return Ok(text.into_owned());
        }
        let said = serde_json::from_str::<serde_json::Value>(&text).ok();
        let said = said.as_ref().and_then(|said| said.get("message")?.as_str()).unwrap_or("the API server refused the request");
        Err(Unread::Refused { code: status.as_u16(), message: said.to_owned() })
    }
}

fn port(pod: &Pod) -> u64 {
    let mut ports = pod.spec().containers().iter().flat_map(Container::ports);
    ports.find(|port| port.name() == "probe").and_then(ContainerPort::number).unwrap_or(PORT)
}

impl Readings {
    /// Adds the samples of one reading, and drops those older than the last [`POINTS`] readings.
    fn add(&mut self, pages: &[String], scope: &Scope, now: Timestamp) {
        let (mut left_out, mut leads) = (0, None);
        let mut fresh: BTreeMap<Series, f64> = BTreeMap::new();
        let mut room = SERIES.saturating_sub(self.kept.len());
        for page in pages {
            let Ok(scrape) = prometheus_parse::Scrape::parse(page.lines().map(|line| Ok(line.to_owned()))) else { continue };
            for sample in &scrape.samples {
                let Some((kind, value)) = single_value(sample) else { continue };
                if sample.metric == "guardian_leader" {
                    leads = Some(leads == Some(true) || value > 0.0);
                }
                let Some(series) = Series::of(sample).filter(|series| scope.shows(&series.set.0)) else { continue };
                let known = self.kept.contains_key(&series) || fresh.contains_key(&series);
                if !known && room == 0 {
                    left_out += 1;
                    continue;
                }
                room -= usize::from(!known);
                fresh.insert(series, value);
                let help = scrape.docs.get(&sample.metric).cloned().unwrap_or_default();
                self.families.insert(sample.metric.clone(), Family { kind: kind.to_owned(), help });
            }
        }
        for (series, value) in fresh {
            self.kept.entry(series).or_default().push_back((now, value));
        }
        self.times.push_back(now);
        while self.times.len() > POINTS {
            self.times.pop_front();
        }
        let oldest = self.times.front().copied().unwrap_or(now);
        self.kept.values_mut().for_each(|points| points.retain(|(at, _)| *at >= oldest));
        self.kept.retain(|_, points| !points.is_empty());
        let is_full = left_out > 0;
        let left_out = || format!("{left_out} series of metrics are not shown: at most {SERIES} are kept");
        let is_without_leader = leads == Some(false);
        let old = || "no controller that answers leads at the moment, so the metrics are those of before".to_owned();
        self.taken.notice = is_without_leader.then(old).or_else(|| is_full.then(left_out));
        self.taken.sets = plots(&self.kept, &self.families);
    }
}

/// The type and the value of a sample that can be plotted, unlike the buckets of a histogram.
fn single_value(sample: &Sample) -> Option<(&'static str, f64)> {
    let (kind, value) = match sample.value {
        Value::Counter(value) => ("counter", value),
        Value::Gauge(value) => ("gauge", value),
        Value::Untyped(value) => ("", value),
        Value::Histogram(_) | Value::Summary(_) => return None,
    };
    value.is_finite().then_some((kind, value))
}

/// The type and the description of a metric.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Family {
    /// It is `gauge` or `counter`, or empty.
    pub(super) kind: String,
    pub(super) help: String,
}

impl Series {
    /// `None` if it is not about a StatefulSet.
    fn of(sample: &Sample) -> Option<Self> {
        let label = |name: &str| sample.labels.get(name).map(str::to_owned);
        let set = (label("namespace")?, label("set")?);
        let mut line = label("pod").unwrap_or_default();
        let sorted = BTreeMap::from_iter(sample.labels.iter());
        for (name, value) in sorted.into_iter().filter(|(name, _)| !["namespace", "set", "pod"].contains(&name.as_str())) {
            let _ = write!(line, "{}{name}={value}", if line.is_empty() { "" } else { " " });
        }
        Some(Self { set, name: sample.metric.clone(), line })
    }
}

/// The stored series, grouped by StatefulSet and family. Counters are converted to rates.
fn plots(
    kept: &BTreeMap<Series, VecDeque<(Timestamp, f64)>>,
    families: &BTreeMap<String, Family>,
) -> BTreeMap<Key, Arc<Vec<Plot>>> {
    let mut sets: BTreeMap<Key, Vec<Plot>> = BTreeMap::new();
    for (series, points) in kept {
        let plots = sets.entry(series.set.clone()).or_default();
        if plots.last().is_none_or(|plot| plot.name != series.name) {
            let family = families.get(&series.name).cloned().unwrap_or_default();
            plots.push(Plot { name: series.name.clone(), family, lines: Vec::new() });
        }
        if let Some(plot) = plots.last_mut() {
            let points: Vec<_> = points.iter().copied().collect();
            let points = if plot.family.kind == "counter" { rates(&points) } else { points };
            plot.lines.push((series.line.clone(), points));
        }
    }
    sets.into_iter().map(|(key, plots)| (key, Arc::new(plots))).collect()
}

/// The increase per second. If a counter has decreased, it has restarted at 0.
fn rates(points: &[(Timestamp, f64)]) -> Vec<(Timestamp, f64)> {
    let pairs = points.iter().zip(points.iter().skip(1));
    pairs
        .filter_map(|((before, from), (at, to))| {
            let seconds = at.duration_since(*before).as_secs_f64();
            let more = if to >= from { to - from } else { *to };
            (seconds > 0.0).then(|| (*at, more / seconds))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).expect("a time")
    }

    fn add(readings: &mut Readings, page: &str, second: i64) {
        readings.add(&[page.to_owned()], &Scope::Namespace("shop".to_owned()), at(second));
    }

    #[test]
    fn every_family_that_names_a_set_is_kept_a_counter_as_its_rate() {
        let mut readings = Readings::default();
        let page = |commands: u32| {
            format!(
                "# TYPE commands_total counter\ncommands_total{{namespace=\"shop\",set=\"db\",pod=\"db-0\",db=\"1\"}} {commands}\n\
                 # TYPE lag gauge\nlag{{namespace=\"shop\",set=\"db\",pod=\"db-0\"}} 2\nlag{{namespace=\"other\",set=\"db\",pod=\"db-0\"}} 2\n\
                 guardian_leader 1\n# TYPE h histogram\nh_bucket{{namespace=\"shop\",set=\"db\",le=\"1\"}} 3\n"
            )
        };
        add(&mut readings, &page(10), 0);
        add(&mut readings, &page(40), 15);
        add(&mut readings, &page(5), 25);
        let plots = readings.taken.sets.get(&("shop".to_owned(), "db".to_owned())).expect("the set");
        let told: Vec<String> = plots.iter().map(|plot| format!("{} {:?}", plot.name, plot.lines)).collect();
        let expected = [
            r#"commands_total [("db-0 db=1", [(1970-01-01T00:00:15Z, 2.0), (1970-01-01T00:00:25Z, 0.5)])]"#,
            r#"lag [("db-0", [(1970-01-01T00:00:00Z, 2.0), (1970-01-01T00:00:15Z, 2.0), (1970-01-01T00:00:25Z, 2.0)])]"#,
        ];
        assert_eq!(told, expected);
        assert_eq!(readings.taken.sets.len(), 1, "a set of another namespace is not asked for");
        assert_eq!(readings.taken.notice, None);
        add(&mut readings, "guardian_leader 0\n", 40);
        assert!(readings.taken.notice.as_ref().is_some_and(|notice| notice.starts_with("no controller that answers leads")));
        let still = readings.taken.sets.values().next().expect("the set");
        assert_eq!(still[0].family.kind, "counter", "its rate is still a rate");
        (0..POINTS).for_each(|n| add(&mut readings, "guardian_leader 0\n", 60 + i64::try_from(n).expect("a few")));
        assert!(readings.taken.sets.is_empty(), "old metrics go");
    }

    #[test]
    fn a_gauge_may_have_the_labels_of_a_histogram() {
        let mut readings = Readings::default();
        add(&mut readings, "# TYPE latency gauge\nlatency{namespace=\"shop\",set=\"db\",quantile=\"0.99\"} 3\n", 0);
        assert_eq!(readings.taken.sets.len(), 1);
    }

    #[test]
    fn no_more_samples_and_no_more_series_than_the_bounds_are_kept() {
        let mut readings = Readings::default();
        for n in 0..200 {
            let pod = if n < 10 { "gone" } else { "db-0" };
            add(&mut readings, &format!("lag{{namespace=\"shop\",set=\"db\",pod=\"{pod}\"}} {n}"), n * 15);
        }
        let kept: Vec<(&str, usize)> =
            readings.kept.iter().map(|(series, points)| (series.line.as_str(), points.len())).collect();
        assert_eq!(kept, [("db-0", POINTS)], "a pod that is gone is forgotten");
        let many: String = (0..SERIES + 7).map(|n| format!("lag{{namespace=\"shop\",set=\"db\",pod=\"db-{n}\"}} 1\n")).collect();
        add(&mut readings, &many, 3000);
        assert_eq!(readings.kept.len(), SERIES);
        let notice = readings.taken.notice.expect("a notice");
        assert!(notice.starts_with("7 series of metrics are not shown"), "{notice}");
    }
}
