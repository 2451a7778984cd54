//! The stage: a cluster with runners, a clock, and controllers that are restarted whenever they end.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use guardian_cluster::clock::Clock;
use guardian_controller::{Bounds, Config, Samples, run};
use guardian_objects::names::LEASE;
use jiff::{SignedDuration, Timestamp};
use prometheus::Registry;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use crate::api::{Api, Process};
use crate::fault::Fault;
use crate::runner::Runner;
use crate::sim::{Key, Resource};

/// A policy with a `rejoin` hook that is tried up to three times.
pub const POLICY: &str = "\
hooks:
  rejoin: {command: [rejoin], timeout: 30s, retries: 2, backoff: 5s}
";

/// Maximum number of controllers that lead at the same time.
pub(crate) const MAX_LEADERS: usize = 3;

/// How long to wait for anything before the test fails: longer than all timeouts and pauses of the controller together.
const PATIENCE: Duration = Duration::from_secs(3600);

/// A simulated cluster for a test.
#[derive(Clone)]
pub struct Stage {
    /// The API server.
    pub api: Api,
    /// The runners in its pods.
    pub runner: Runner,
    clock: Clock,
    born: Arc<AtomicU64>,
    /// The metrics that the latest controller serves.
    samples: Arc<Mutex<Samples>>,
    /// The latest controller's metrics about itself.
    registry: Arc<Mutex<Registry>>,
    /// The running controllers by name, with a token that shuts each of them down.
    alive: Arc<Mutex<BTreeMap<String, (Process, CancellationToken)>>>,
}

impl Stage {
    /// An empty cluster. Use it in a test with paused time.
    #[must_use]
    pub fn new() -> Self {
        let clock = Clock::simulated(Timestamp::from_second(1_800_000_000).expect("a time"));
        let api = Api::new(clock.clone());
        let samples = Arc::new(Mutex::new(Samples::new(clock.clone())));
        let runner = Runner::new(api.clone());
        Self { runner, api, clock, born: Arc::default(), samples, registry: Arc::default(), alive: Arc::default() }
    }

    /// Runs a script with this many controllers. Each has its own Lease, so that all of them lead at the same time.
    pub async fn play(&self, leaders: usize, script: impl Future<Output = ()>) {
        assert!(leaders <= MAX_LEADERS, "approvals are made for {MAX_LEADERS} controllers");
        self.play_with((0..leaders).map(|n| self.keep_running(n, installation(n), SignedDuration::ZERO)), script).await;
    }

    /// Runs a script with controllers that share one Lease. `ahead` contains the clock error of each one.
    pub async fn play_candidates(&self, ahead: &[SignedDuration], script: impl Future<Output = ()>) {
        self.play_with((0..).zip(ahead).map(|(n, ahead)| self.keep_running(n, installation(0), *ahead)), script).await;
    }

    async fn play_with(&self, controllers: impl Iterator<Item = impl Future<Output = ()>>, script: impl Future<Output = ()>) {
        tokio::select! {
            _ = futures::future::join_all(controllers) => panic!("the controllers are started for ever"),
            () = script => {}
        }
    }

    /// Runs a script with one controller, and a fault at the call with this number.
    pub async fn play_crashed(&self, number: usize, fault: Fault, script: impl Future<Output = ()>) {
        self.api.fail(number, fault);
        self.play(1, script).await;
    }

    /// Runs a controller, and replaces it whenever it crashes or ends, like a Deployment.
    async fn keep_running(&self, n: usize, namespace: String, ahead: SignedDuration) {
        for life in 0.. {
            let process = self.api.process(&format!("controller-{n}-{life}"));
            let shutdown = CancellationToken::new();
            self.alive().insert(process.name.clone(), (process.clone(), shutdown.clone()));
            let clock = Clock::simulated(self.clock.now() + ahead);
            tokio::select! {
                () = self.controller(&process, &namespace, clock, shutdown) => {}
                () = process.crash.notified() => {}
            }
            self.alive().remove(&process.name);
            self.api.touch();
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }

    /// Runs a controller.
    async fn controller(&self, process: &Process, namespace: &str, clock: Clock, shutdown: CancellationToken) {
        let samples = Samples::new(clock.clone());
        *self.samples.lock().unwrap_or_else(PoisonError::into_inner) = samples.clone();
        let config = Config {
            identity: process.name.clone(),
            namespace: namespace.to_owned(),
            bounds: Bounds::default(),
            clock,
            samples,
            exec: Some(self.runner.reached_by(process)),
            runner: Arc::from(*b"runner"),
        };
        let registry = Registry::new();
        *self.registry.lock().unwrap_or_else(PoisonError::into_inner) = registry.clone();
        // A controller that loses its Lease ends with an error, and is restarted like one that crashed.
        let _ = run(process.client(), config, &registry, shutdown).await;
    }

    /// The holder of the shared Lease.
    #[must_use]
    pub fn leader(&self) -> String {
        let lease = self.get(&Resource::new("coordination.k8s.io/v1", "leases").named(&installation(0), LEASE));
        lease["spec"]["holderIdentity"].as_str().unwrap_or_default().to_owned()
    }

    /// Whether the controller with this name is still running.
    #[must_use]
    pub fn is_alive(&self, controller: &str) -> bool {
        self.alive().contains_key(controller)
    }

    /// Kills it immediately.
    pub fn kill(&self, controller: &str) {
        self.alive()[controller].0.crash.notify_one();
    }

    /// Asks it to shut down, like the kubelet.
    pub fn shut_down(&self, controller: &str) {
        self.alive()[controller].1.cancel();
    }

    fn alive(&self) -> MutexGuard<'_, BTreeMap<String, (Process, CancellationToken)>> {
        self.alive.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The metrics of the pods, as the latest controller serves them.
    #[must_use]
    pub fn metrics(&self) -> String {
        self.samples.lock().unwrap_or_else(PoisonError::into_inner).text()
    }

    /// The values of a pod metric as `POD{LABELS} VALUE`, in order.
    #[must_use]
    pub fn values(&self, metric: &str) -> Vec<String> {
        let text = self.metrics();
        let start = format!("{metric}{{namespace=\"shop\",set=\"redis\",");
        let of = text.lines().filter_map(|line| line.strip_prefix(&start));
        of.map(|rest| rest.replace("pod=", "").replace(['"', '}'], "").replace(',', " ")).collect()
    }

    /// The number of calls of this kind, such as `PATCH pods` or `EXEC`.
    #[must_use]
    pub fn called(&self, kind: &str) -> usize {
        self.api.calls().iter().filter(|call| call.kind == kind).count()
    }

    /// The latest controller's metrics about itself: the series of `metric` as `{LABELS} VALUE`, in order.
    #[must_use]
    pub fn counted(&self, metric: &str) -> Vec<String> {
        let families = self.registry.lock().unwrap_or_else(PoisonError::into_inner).gather();
        let text = prometheus::TextEncoder::new().encode_to_string(&families).expect("text");
        text.lines()
            .filter_map(|line| Some(line.strip_prefix(metric)?.to_owned()))
            .filter(|rest| rest.starts_with(['{', ' ']))
            .collect()
    }

    /// Waits until a condition is true.
    pub async fn until(&self, what: &str, holds: impl Fn(&Self) -> bool) {
        let waiting = async {
            while !holds(self) {
                self.api.changed().await;
            }
        };
        if tokio::time::timeout(PATIENCE, waiting).await.is_err() {
            panic!("never: {what}\nstate {:#}\nhistory {:#?}\ncalls {:#?}", self.state(), self.history(), self.api.calls());
        }
    }

    /// Pod and attempt of each hook that was started, in order.
    #[must_use]
    pub fn attempts(&self) -> Vec<String> {
        let started = self.runner.started();
        let attempt = |id: &str| id.rsplit_once('-').map(|(_, attempt)| attempt.to_owned()).unwrap_or_default();
        started.iter().map(|order| format!("{} {}", order.pod, attempt(&order.request.run_id))).collect()
    }

    /// Hook and pod of each hook that was started, in order.
    #[must_use]
    pub fn hooks(&self) -> Vec<String> {
        self.runner.started().iter().map(|order| format!("{} {}", order.request.hook, order.pod)).collect()
    }

    /// Waits until every start has been handled and nothing is open.
    pub async fn until_settled(&self) {
        self.until("every start is answered", Self::is_settled).await;
    }

    /// Checks that for a long time nothing is started, and nothing except Leases is written.
    pub async fn assert_silence(&self) {
        self.assert_silence_for(crate::thoroughness::last_silence()).await;
    }

    /// Like [`assert_silence`](Self::assert_silence) for any duration. Rejected calls do not count, and neither do execs within the first
    /// second, because a reconciliation in progress may still ask for an outcome that another controller has recorded.
    pub async fn assert_silence_for(&self, time: Duration) {
        let execs = || self.api.calls().iter().filter(|call| call.kind == "EXEC").count();
        let (version, started) = (self.api.world(|world| world.version()), self.runner.started().len());
        tokio::time::sleep(Duration::from_secs(1)).await;
        let asked = execs();
        tokio::time::sleep(time).await;
        let written: Vec<Key> = self.api.world(|world| {
            let changes = world.changes_since(version).expect("nobody forgets");
            changes.iter().map(|change| change.key.clone()).filter(|key| key.resource.plural != "leases").collect()
        });
        assert_eq!(written, [], "nothing is written");
        assert_eq!(self.runner.started().len(), started, "nothing is started");
        assert_eq!(execs(), asked, "nobody is asked");
    }

    /// The current time.
    #[must_use]
    pub fn time(&self) -> Timestamp {
        self.clock.now()
    }

    /// The current time in the format of Kubernetes.
    pub(crate) fn now(&self) -> String {
        self.clock.now().strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
    }

    /// The same with microseconds, as in a `MicroTime`.
    pub(crate) fn micros(&self) -> String {
        self.clock.now().strftime("%Y-%m-%dT%H:%M:%S.%6fZ").to_string()
    }

    pub(crate) fn next_container(&self) -> String {
        format!("containerd://{:012x}{:052x}", self.born.fetch_add(1, Ordering::Relaxed) + 1, 0)
    }

    pub(crate) fn create(&self, key: &Key, object: Value) {
        let now = self.clock.now();
        self.api.world(|world| world.create(key, object, now).map(drop)).expect("there is none of that name");
    }

    pub(crate) fn edit(&self, key: &Key, change: impl FnOnce(&mut Value)) {
        assert!(self.api.world(|world| world.edit(key, change)), "there is no {key:?}");
    }

    pub(crate) fn get(&self, key: &Key) -> Value {
        self.api.world(|world| world.get(key).cloned()).unwrap_or_default()
    }
}

/// Plays a script on a new stage with one controller. Time is paused: it passes at once when everybody waits. Returns the stage as it was left.
pub fn play(script: impl AsyncFnOnce(Stage)) -> Stage {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().expect("a runtime");
    runtime.block_on(async {
        let stage = Stage::new();
        stage.play(1, script(stage.clone())).await;
        stage
    })
}

/// Waits for this many seconds, which pass at once if time is paused.
pub async fn seconds(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

/// The namespace of a controller, which contains its Lease and the approvals.
pub(crate) fn installation(n: usize) -> String {
    format!("guardian-{n}")
}

impl Default for Stage {
    fn default() -> Self {
        Self::new()
    }
}
