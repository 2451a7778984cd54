use std::collections::VecDeque;
use std::net::SocketAddr;

use futures::future::BoxFuture;
use guardian_cluster::runner::{Installation, Installed, OnAnswer, Order, Queries, Removal};
use guardian_hook::protocol::{Outcome, Program, RunResult, Tail};
use guardian_policy::role::{Fault, RoleReport};
use guardian_policy::{Metric, MetricKind, Monitor, Poll, Probe, Role};
use prometheus::Registry;

use super::queue::AT_ONCE_PER_NAMESPACE;
use super::*;

/// An answer to the role query: after how long, and what.
type Word = (Duration, Result<&'static str, fn() -> ExecError>);

/// The simulated runners: the answers of each pod, one after another, with the last one repeated; and which pod was queried when, and for what.
#[derive(Default)]
struct Pods {
    words: Mutex<BTreeMap<String, VecDeque<Word>>>,
    /// Duration of the metric commands, by name. The default is 10 ms.
    takes: Mutex<BTreeMap<String, Duration>>,
    asked: Mutex<Vec<(Instant, String)>>,
    rounds: Mutex<Vec<(Instant, Vec<String>)>>,
    at_once: Mutex<BTreeMap<String, (usize, usize)>>,
    /// When the open connection to a pod ends, and whether its runner is killed then.
    ends: Mutex<BTreeMap<String, (Instant, bool)>>,
}

impl Exec for Pods {
    fn install<'a>(&'a self, _: &'a Installation<'_>) -> BoxFuture<'a, Result<Installed, ExecError>> {
        panic!("the collector copies no runner")
    }

    fn remove<'a>(&'a self, _: &'a Removal<'_>) -> BoxFuture<'a, Result<(), ExecError>> {
        panic!("the collector removes no runner")
    }

    fn run<'a>(&'a self, _: &'a Order) -> BoxFuture<'a, Result<Outcome, ExecError>> {
        unreachable!("roles start no hook")
    }

    fn hold<'a>(&'a self, _: &'a Order, _: Option<&'a str>, _: BoxFuture<'a, ()>) -> BoxFuture<'a, Result<Outcome, ExecError>> {
        unreachable!("roles hold nothing")
    }

    fn collect<'a>(&'a self, queries: &'a Queries, heard: OnAnswer<'a>) -> BoxFuture<'a, Result<(), ExecError>> {
        let names = queries.request.probes.iter().map(|probe| probe.name.clone()).collect();
        self.rounds.lock().push((Instant::now(), names));
        async move {
            self.count(&queries.namespace, 1);
            let answered = self.answer(queries, heard).await;
            self.count(&queries.namespace, -1);
            answered
        }
        .boxed()
    }

    fn is_killed(&self, _: &str, pod_uid: &str, _: &str) -> Option<BoxFuture<'static, bool>> {
        let (at, is_killed) = self.ends.lock().remove(pod_uid)?;
        Some(sleep_until(at).map(move |()| is_killed).boxed())
    }

    fn read<'a>(&'a self, _: SocketAddr, _: OnAnswer<'a>) -> BoxFuture<'a, Result<(), ExecError>> {
        unreachable!("no pod has an agent")
    }
}

impl Pods {
    async fn answer(&self, queries: &Queries, heard: OnAnswer<'_>) -> Result<(), ExecError> {
        for probe in &queries.request.probes {
            let (takes, text) = if probe.name == "role" {
                let (takes, word) = self.word(&queries.pod);
                tokio::time::sleep(takes).await;
                (takes, word.map_err(|error| error())?)
            } else {
                let takes = self.takes.lock().get(&probe.name).copied().unwrap_or(Duration::from_millis(10));
                tokio::time::sleep(takes).await;
                (takes, "1")
            };
            let stdout = Tail { text: text.to_owned(), dropped: 0 };
            let result = match takes {
                HANGS if probe.name == "writes" => RunResult::Exited { code: 1 },
                HANGS => RunResult::TimedOut,
                _ => RunResult::Exited { code: 0 },
            };
            let duration_ms = u64::try_from(takes.as_millis()).unwrap();
            heard(Collected::Probe(Sample {
                name: probe.name.clone(),
                result,
                duration_ms,
                stdout,
                stderr: Tail::default(),
                age_ms: None,
            }));
        }
        Ok(())
    }

    /// The next answer of a pod whose role is queried now.
    fn word(&self, pod: &str) -> Word {
        self.asked.lock().push((Instant::now(), pod.to_owned()));
        let mut all = self.words.lock();
        let words = all.entry(pod.to_owned()).or_insert_with(|| [(SOON, Ok("replica"))].into());
        if words.len() > 1 { words.pop_front().unwrap() } else { *words.front().unwrap() }
    }

    fn count(&self, namespace: &str, by: isize) {
        let mut all = self.at_once.lock();
        let (now, most) = all.entry(namespace.to_owned()).or_default();
        *now = now.checked_add_signed(by).unwrap();
        *most = (*most).max(*now);
    }
}

struct Stage {
    pods: Arc<Pods>,
    collector: Collector,
}

fn set(namespace: &str) -> SetKey {
    SetKey { namespace: namespace.to_owned(), name: "redis".to_owned() }
}

fn probe() -> Probe {
    Probe { program: Program::Command(vec!["a".to_owned()]), container: None, timeout: Duration::from_secs(30) }
}

/// Queries the role every 5 s, and each of these metrics at its interval in seconds.
fn asking(pod: &str, metrics: &[(&str, u64)]) -> ContainerQueries {
    let role = Query::Role(Arc::new(Role {
        probe: probe(),
        every: Duration::from_secs(5),
        rejoins_outdated: false,
        moves_pinned: false,
        env: [].into(),
    }));
    let metric = |(name, every): &(&str, u64)| {
        let (kind, every) = (MetricKind::Gauge, Duration::from_secs(*every));
        let (help, labels) = (String::new(), Vec::new());
        Query::Metric(Arc::new(Metric {
            name: (*name).to_owned(),
            kind,
            help,
            probe: probe(),
            every,
            labels,
            on: None,
            env: [].into(),
        }))
    };
    let queries = [role].into_iter().chain(metrics.iter().map(metric)).collect();
    ContainerQueries {
        pod: pod.to_owned(),
        runs: true,
        runner: None,
        env: BTreeMap::new(),
        disk: None,
        metered: None,
        queries,
        agent: None,
        monitor: None,
        steady: Vec::new(),
        fails_over_after: None,
    }
}

fn container(pod: &str) -> Container {
    Container { pod_uid: pod.to_owned(), name: "redis".to_owned(), volume: None }
}

impl Stage {
    fn new() -> Self {
        let pods: Arc<Pods> = Arc::default();
        let clock = Clock::simulated(jiff::Timestamp::UNIX_EPOCH);
        let metrics = Metrics::new(&Registry::new()).unwrap();
        let samples = Samples::new(clock.clone());
        Self { collector: Collector::new(Arc::clone(&pods) as Arc<dyn Exec>, clock, samples, metrics), pods }
    }

    fn says(&self, pod: &str, words: impl IntoIterator<Item = Word>) {
        self.pods.words.lock().insert(pod.to_owned(), words.into_iter().collect());
    }

    fn keep(&self, namespace: &str, pods: &[&str]) {
        let pods = pods.iter().map(|pod| (container(pod), asking(pod, &[]))).collect();
        self.collector.keep(&set(namespace), None, pods);
    }

    /// Queries the role of pod `a`, and each of these metrics at its interval in seconds.
    fn measure(&self, metrics: &[(&str, u64)]) {
        self.collector.keep(&set("shop"), None, [(container("a"), asking("a", metrics))].into());
    }

    /// Lets this much time pass. Returns how often each set had a change.
    async fn go_on(&self, time: Duration) -> BTreeMap<String, usize> {
        let (heard, news) = mpsc::channel(1024);
        tokio::select! {
            () = self.collector.drive(heard) => {}
            () = tokio::time::sleep(time) => {}
        }
        let mut counts = BTreeMap::new();
        news.for_each(|set| {
            *counts.entry(set.namespace).or_default() += 1;
            futures::future::ready(())
        })
        .await;
        counts
    }

    fn report(&self, pod: &str) -> Option<RoleReport> {
        let pods = [(0, pod_of(pod))].into();
        self.collector.roles().of(&set("shop"), &pods).remove(&0)
    }

    /// The seconds at which a pod was queried.
    fn asked(&self, since: Instant, pod: &str) -> Vec<u64> {
        let asked = self.pods.asked.lock();
        asked.iter().filter(|(_, who)| who == pod).map(|(at, _)| at.duration_since(since).as_secs()).collect()
    }

    /// The start of each exec in seconds, and its queries.
    fn rounds(&self, since: Instant) -> Vec<String> {
        let rounds = self.pods.rounds.lock();
        let words = |(at, names): &(Instant, Vec<String>)| {
            format!("{} {}", at.duration_since(since).as_secs(), names.join(" ").replace("metrics.", ""))
        };
        rounds.iter().map(words).collect()
    }

    fn skipped(&self, kind: &str) -> u64 {
        self.collector.metrics.collect_skipped.with_label_values(&[kind]).get()
    }
}

const SOON: Duration = Duration::from_millis(55);
/// A command that takes this long is killed at its timeout. The write check gives up by itself.
const HANGS: Duration = Duration::from_secs(9);

#[tokio::test(start_paused = true)]
async fn a_starved_or_hanging_database_gets_the_role_and_one_other_check_at_a_time() {
    for takes in [Duration::from_secs(7), HANGS] {
        let stage = Stage::new();
        let begun = Instant::now();
        let metrics = [("a", 5), ("b", 7), ("c", 15), ("d", 15), ("e", 30)];
        stage.says("a", [(takes, Ok("primary"))]);
        stage.pods.takes.lock().extend(metrics.map(|(name, _)| (format!("metrics.{name}"), takes)));
        stage.measure(&metrics);
        stage.go_on(Duration::from_secs(299)).await;
        assert_eq!(stage.pods.at_once.lock()["shop"].1, 2);
        assert_eq!(stage.asked(begun, "a"), Vec::from_iter((0..300).step_by(10)), "the role never backs off");
        assert!(stage.rounds(begun).iter().skip(1).any(|round| round.ends_with(" e")), "each check gets its turn");
    }
}

#[tokio::test(start_paused = true)]
async fn a_database_that_hangs_is_asked_only_what_reports_its_outage() {
    let stage = Stage::new();
    let begun = Instant::now();
    stage.says("a", [(HANGS, Ok(""))]);
    stage.pods.takes.lock().extend(["writes", "metrics.x"].map(|name| (name.to_owned(), HANGS)));
    let mut asked = asking("a", &[("x", 5)]);
    asked.queries.push(Query::Writes(Arc::new(Poll {
        probe: probe(),
        every: Duration::from_secs(10),
        on: None,
        env: [].into(),
    })));
    stage.collector.keep(&set("shop"), None, [(container("a"), asked)].into());
    stage.go_on(Duration::from_secs(41)).await;
    let expected = ["0 role writes x", "10 role", "20 role", "20 writes", "30 role", "30 writes", "40 role", "40 writes"];
    assert_eq!(stage.rounds(begun), expected);
}

#[tokio::test(start_paused = true)]
async fn a_metric_that_times_out_runs_less_often_until_the_database_is_back() {
    let stage = Stage::new();
    let begun = Instant::now();
    stage.says("a", [(HANGS, Ok("")); 25].into_iter().chain([(SOON, Ok("primary"))]));
    stage.pods.takes.lock().insert("metrics.x".to_owned(), HANGS);
    stage.measure(&[("x", 10)]);
    stage.go_on(Duration::from_secs(251)).await;
    let runs: Vec<String> = stage.rounds(begun).into_iter().filter(|round| round.ends_with('x')).collect();
    assert_eq!(runs, ["0 role x", "30 x", "70 x", "150 x", "230 x", "250 x"]);
}

#[tokio::test(start_paused = true)]
async fn a_check_that_was_slow_stays_with_its_monitor() {
    let stage = Stage::new();
    let begun = Instant::now();
    stage.pods.takes.lock().extend(["metrics.own", "metrics.x"].map(|name| (name.to_owned(), Duration::from_secs(2))));
    let monitor = Monitor { program: probe().program, env: [].into(), checks: vec!["metrics.x".to_owned()] };
    let asked = ContainerQueries { monitor: Some(Arc::new(monitor)), ..asking("a", &[("own", 5), ("x", 5)]) };
    stage.collector.keep(&set("shop"), None, [(container("a"), asked)].into());
    stage.go_on(Duration::from_secs(9)).await;
    assert_eq!(stage.rounds(begun), ["0 role own x", "5 role x", "5 own"]);
}

#[tokio::test(start_paused = true)]
async fn a_pod_is_asked_at_each_interval_and_only_what_is_new_is_told() {
    let (stage, begun) = (Stage::new(), Instant::now());
    stage.says("a", [(SOON, Ok("replica")), (SOON, Ok("replica")), (SOON, Ok("primary 3")), (SOON, Ok(""))]);
    stage.keep("shop", &["a"]);
    assert_eq!(stage.go_on(Duration::from_secs(31)).await, [("shop".to_owned(), 3)].into(), "replica, primary, silence");
    assert_eq!(stage.asked(begun, "a"), [0, 5, 10, 15, 20, 25, 30]);
    let report = stage.report("a").unwrap();
    let (claim, heard) = report.claim.unwrap();
    assert_eq!((claim.role.as_str(), claim.version, heard.as_second()), ("primary", Some(3), 10));
    let silence = report.silence.unwrap();
    assert_eq!((silence.since.as_second(), silence.why.unwrap().contains("printed nothing")), (15, true));
}

#[tokio::test(start_paused = true)]
async fn a_container_has_ended_if_its_runner_was_killed_and_the_next_one_does_not_start() {
    let (answers, is_gone): (Word, Word) = ((SOON, Ok("primary 1")), (SOON, Err(|| ExecError::Cut)));
    let rows = [
        (true, vec![is_gone], vec![0, 2, 5], Some(Fault::Container)),
        (true, vec![answers], vec![0, 2, 5], None),
        (true, vec![answers, is_gone], vec![0, 2, 5], Some(Fault::Connection)),
        (true, vec![is_gone, (SOON, Ok(""))], vec![0, 2, 5], Some(Fault::Command)),
        (false, vec![is_gone], vec![0, 5], Some(Fault::Connection)),
    ];
    for (row, (is_killed, then, asked, fault)) in rows.into_iter().enumerate() {
        let (stage, begun) = (Stage::new(), Instant::now());
        stage.says("a", [answers].into_iter().chain(then));
        stage.pods.ends.lock().insert("a".to_owned(), (begun + Duration::from_secs(2), is_killed));
        stage.keep("shop", &["a"]);
        stage.go_on(Duration::from_secs(6)).await;
        assert_eq!(stage.asked(begun, "a"), asked, "{row}");
        assert_eq!(stage.report("a").unwrap().silence.map(|silence| silence.fault), fault, "{row}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_pod_that_does_not_answer_is_silent_when_its_failover_is_due() {
    let hangs: Word = (Duration::from_secs(100), Err(|| ExecError::Cut));
    for after in [6, 9, 14, 30] {
        let (stage, begun) = (Stage::new(), Instant::now());
        stage.says("a", [(SOON, Ok("primary 1")), hangs]);
        let asked = ContainerQueries { fails_over_after: Some(Duration::from_secs(after)), ..asking("a", &[]) };
        stage.collector.keep(&set("shop"), None, [(container("a"), asked)].into());
        stage.go_on(Duration::from_secs(60)).await;
        let silence = stage.report("a").unwrap().silence.unwrap();
        assert_eq!((silence.since.as_second(), silence.fault), (after.cast_signed(), Fault::Connection));
        assert_eq!(stage.asked(begun, "a"), [0, 5], "the question goes on, and no other one begins");
    }
}

#[tokio::test(start_paused = true)]
async fn neither_a_late_answer_nor_a_slow_metric_leaves_a_pod_silent() {
    for (role_takes, changes) in [(Duration::from_secs(3), 2), (SOON, 1)] {
        let stage = Stage::new();
        stage.says("a", [(role_takes, Ok("primary 1"))]);
        stage.pods.takes.lock().insert("metrics.slow".to_owned(), Duration::from_secs(4));
        let asked = ContainerQueries { fails_over_after: Some(Duration::from_secs(7)), ..asking("a", &[("slow", 60)]) };
        stage.collector.keep(&set("shop"), None, [(container("a"), asked)].into());
        assert_eq!(stage.go_on(Duration::from_secs(4)).await["shop"], changes);
        assert_eq!(stage.report("a").unwrap().silence, None);
    }
}

#[tokio::test(start_paused = true)]
async fn intervals_that_pass_during_an_answer_are_skipped_and_counted() {
    let (stage, begun) = (Stage::new(), Instant::now());
    stage.says("a", [(Duration::from_secs(12), Ok("replica")), (SOON, Ok("replica"))]);
    stage.keep("shop", &["a"]);
    stage.go_on(Duration::from_secs(21)).await;
    assert_eq!(stage.asked(begun, "a"), [0, 15, 20]);
    assert_eq!(stage.skipped("role"), 2);
}

#[tokio::test(start_paused = true)]
async fn more_pods_than_can_be_asked_are_asked_less_often_and_never_faster_than_the_pace() {
    let stage = Stage::new();
    let names: Vec<String> = (0..500).map(|n| format!("pod-{n}")).collect();
    stage.keep("shop", &names.iter().map(String::as_str).collect::<Vec<_>>());
    stage.go_on(Duration::from_secs(60)).await;
    let asked = stage.pods.asked.lock();
    assert!((2900..=3001).contains(&asked.len()), "50 a second: {}", asked.len());
    let closest = asked.windows(2).map(|two| two[1].0 - two[0].0).min().unwrap();
    assert!(closest >= PACE, "{closest:?}");
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    asked.iter().for_each(|(_, pod)| *counts.entry(pod).or_default() += 1);
    assert!(counts.len() == 500 && counts.values().all(|count| (5..=7).contains(count)), "all alike: {counts:?}");
    assert!(stage.skipped("role") > 2000, "{}", stage.skipped("role"));
}

#[tokio::test(start_paused = true)]
async fn pods_that_hang_in_one_namespace_keep_no_other_waiting() {
    let (stage, begun) = (Stage::new(), Instant::now());
    let names: Vec<String> = (0..200).map(|n| format!("hung-{n}")).collect();
    names.iter().for_each(|name| stage.says(name, [(Duration::from_secs(40), Err((|| ExecError::Cut) as fn() -> ExecError))]));
    stage.keep("hung", &names.iter().map(String::as_str).collect::<Vec<_>>());
    stage.keep("shop", &["a"]);
    stage.go_on(Duration::from_secs(61)).await;
    assert_eq!(stage.asked(begun, "a").len(), 13, "every 5 s");
    assert_eq!(stage.pods.at_once.lock()["hung"].1, AT_ONCE_PER_NAMESPACE);
}

#[tokio::test(start_paused = true)]
async fn who_cannot_answer_is_asked_seldom() {
    let denied: fn() -> ExecError =
        || ExecError::Denied(kube::Error::Api(Box::new(kube::core::Status::failure("no", "Forbidden").with_code(403))));
    let (stage, begun) = (Stage::new(), Instant::now());
    stage.says("denied", [(SOON, Err(denied))]);
    let old: fn() -> ExecError = || ExecError::Unsupported;
    stage.says("old", [(SOON, Err(old))]);
    stage.keep("shop", &["denied", "old"]);
    stage.go_on(Duration::from_secs(1300)).await;
    assert_eq!(stage.asked(begun, "denied"), [0, 300, 600, 900, 1200]);
    assert_eq!(stage.asked(begun, "old"), [0, 600, 1200]);
    let silence = stage.report("old").and_then(|report| report.silence).unwrap();
    assert_eq!(silence.why.unwrap(), "the runner in this pod is too old for this: the next template change brings a newer one");
}

#[tokio::test(start_paused = true)]
async fn a_pod_that_does_not_run_is_not_asked_and_is_silent_from_then_on() {
    let (stage, begun) = (Stage::new(), Instant::now());
    stage.keep("shop", &["a"]);
    stage.go_on(Duration::from_secs(7)).await;
    let stopped = ContainerQueries { runs: false, ..asking("a", &[]) };
    stage.collector.keep(&set("shop"), None, [(container("a"), stopped)].into());
    stage.go_on(Duration::from_secs(20)).await;
    let report = stage.report("a").unwrap();
    let since = report.silence.unwrap();
    assert_eq!((since.since.as_second(), since.why), (7, None));
    stage.keep("shop", &["a"]);
    stage.go_on(Duration::from_secs(1)).await;
    assert_eq!(stage.asked(begun, "a"), [0, 5, 27]);
    assert_eq!(stage.report("a").unwrap().silence, None);
}

#[tokio::test(start_paused = true)]
async fn who_is_in_a_hurry_asks_at_once_and_never_twice_at_a_time() {
    let (stage, begun) = (Stage::new(), Instant::now());
    stage.says("a", [(Duration::from_secs(2), Ok("primary"))]);
    stage.keep("shop", &["a"]);
    stage.go_on(Duration::from_secs(3)).await;
    stage.collector.hurry(&set("shop"));
    let halfway = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        stage.collector.hurry(&set("shop"));
        futures::future::pending::<()>().await;
    };
    tokio::select! {
        () = halfway => {}
        _ = stage.go_on(Duration::from_secs(5)) => {}
    }
    assert_eq!(stage.asked(begun, "a"), [0, 3, 5], "and once more when the answer is there");
    assert_eq!(stage.pods.at_once.lock()["shop"].1, 1);
}

#[tokio::test(start_paused = true)]
async fn a_pod_that_is_gone_is_forgotten() {
    let stage = Stage::new();
    stage.keep("shop", &["a", "b"]);
    stage.go_on(Duration::from_millis(10)).await;
    stage.keep("shop", &[]);
    assert!(stage.collector.queue.lock().is_empty());
    stage.go_on(Duration::from_secs(30)).await;
    assert_eq!(stage.pods.asked.lock().len(), 1, "one was under way");
}

#[tokio::test(start_paused = true)]
async fn what_is_due_together_goes_in_one_exec_and_what_has_one_interval_stays_together() {
    let (stage, begun) = (Stage::new(), Instant::now());
    stage.measure(&[("x", 10)]);
    stage.go_on(Duration::from_secs(7)).await;
    stage.measure(&[("x", 10), ("y", 10)]);
    stage.go_on(Duration::from_secs(14)).await;
    assert_eq!(stage.rounds(begun), ["0 role x", "5 role", "7 y", "10 role x y", "15 role", "20 role x y"]);
    assert_eq!((stage.skipped("role"), stage.skipped("metric")), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn a_command_that_hangs_keeps_neither_the_role_nor_the_others_waiting() {
    let (stage, begun) = (Stage::new(), Instant::now());
    stage.pods.takes.lock().insert("metrics.hangs".to_owned(), Duration::from_secs(8));
    stage.measure(&[("after", 10), ("hangs", 10), ("late", 10)]);
    stage.go_on(Duration::from_secs(19)).await;
    // The queries after it wait once. From then on, it runs separately.
    let expected = ["0 role after hangs late", "5 role", "10 role after late", "10 hangs", "15 role"];
    assert_eq!(stage.rounds(begun), expected);
    stage.pods.takes.lock().clear();
    stage.go_on(Duration::from_secs(12)).await;
    let expected = ["20 role after late", "20 hangs", "25 role", "30 role after hangs late"];
    assert_eq!(stage.rounds(begun)[5..], expected, "it is quick again");
}

#[tokio::test(start_paused = true)]
async fn a_command_that_takes_long_is_measured_beside_one_that_hangs() {
    let (stage, begun) = (Stage::new(), Instant::now());
    for (name, takes) in [("metrics.a_hangs", 30), ("metrics.long", 2)] {
        stage.pods.takes.lock().insert(name.to_owned(), Duration::from_secs(takes));
    }
    stage.measure(&[("a_hangs", 15), ("long", 15)]);
    stage.go_on(Duration::from_secs(121)).await;
    let long: Vec<String> = stage.rounds(begun).into_iter().filter(|round| round.ends_with("long")).collect();
    assert_eq!(long, ["0 role a_hangs long", "45 long", "60 long", "75 long", "90 long", "105 long", "120 long"]);
}

#[tokio::test(start_paused = true)]
async fn metrics_that_are_late_are_skipped_and_counted() {
    let (stage, begun) = (Stage::new(), Instant::now());
    stage.pods.takes.lock().insert("metrics.slow".to_owned(), Duration::from_secs(12));
    stage.measure(&[("slow", 5)]);
    stage.go_on(Duration::from_secs(31)).await;
    let slow: Vec<String> = stage.rounds(begun).into_iter().filter(|round| round.ends_with("slow")).collect();
    assert_eq!(slow, ["0 role slow", "15 slow", "30 slow"]);
    assert_eq!((stage.skipped("role"), stage.skipped("metric")), (0, 4));
    assert_eq!(stage.asked(begun, "a"), [0, 5, 10, 15, 20, 25, 30]);
}

#[tokio::test(start_paused = true)]
async fn commands_that_hang_take_half_of_the_places_of_their_namespace_and_roles_the_others() {
    let (stage, begun) = (Stage::new(), Instant::now());
    stage.pods.takes.lock().insert("metrics.hangs".to_owned(), Duration::from_secs(30));
    let names: Vec<String> = (0..40).map(|n| format!("pod-{n:02}")).collect();
    let asked = names.iter().map(|name| (container(name), asking(name, &[("hangs", 30)]))).collect();
    stage.collector.keep(&set("shop"), None, asked);
    stage.go_on(Duration::from_secs(180)).await;
    // At first it is not known that they hang; the last ones are recognised by second 90.
    let roles = names.iter().flat_map(|name| stage.asked(begun, name)).filter(|second| *second >= 120).count();
    assert!((470..=481).contains(&roles), "40 pods every 5 s for a minute, whatever hangs: {roles}");
    assert_eq!(stage.pods.at_once.lock()["shop"].1, AT_ONCE_PER_NAMESPACE);
}

#[tokio::test(start_paused = true)]
async fn questions_that_do_not_fit_into_one_request_come_in_several() {
    let (stage, begun) = (Stage::new(), Instant::now());
    let script = |n: u8| {
        let text = format!("#!/bin/sh\n{}", "x".repeat(64_000));
        let program = Program::Script { name: "a".to_owned(), text: text.into() };
        let (kind, every) = (MetricKind::Gauge, Duration::from_secs(15));
        let probe = Probe { program, ..probe() };
        let name = format!("m{n:02}");
        Query::Metric(Arc::new(Metric {
            name,
            kind,
            help: String::new(),
            probe,
            every,
            labels: Vec::new(),
            on: None,
            env: [].into(),
        }))
    };
    let queries = (0..20).map(script).collect();
    stage.collector.keep(&set("shop"), None, [(container("a"), ContainerQueries { queries, ..asking("a", &[]) })].into());
    stage.go_on(Duration::from_secs(1)).await;
    let rounds: Vec<usize> = stage.rounds(begun).iter().map(|round| round.split(' ').count() - 1).collect();
    assert_eq!(rounds, [16, 4], "1 MiB holds 16 of 64 KB");
}

/// A pod as the core sees it. Only its UID matters.
fn pod_of(uid: &str) -> guardian_lifecycle::Pod {
    guardian_lifecycle::Pod {
        name: uid.to_owned(),
        uid: uid.to_owned(),
        version: "1".into(),
        ready: true,
        first_container: "redis".to_owned(),
        ..guardian_lifecycle::Pod::default()
    }
}

/// The agent answers with what the command said last.
#[tokio::test(start_paused = true)]
async fn after_a_hook_the_role_is_asked_anew_although_the_pod_has_an_agent() {
    let reads_agent = |queue: &mut Queue| {
        let now = Instant::now();
        let next = queue.next(now).unwrap();
        let (exec, _, agent) = queue.begin(next, now).unwrap();
        queue.end(exec, None, now);
        agent.is_some()
    };
    let mut queue = Queue::default();
    let asked = ContainerQueries { agent: address("10.0.0.7"), ..asking("a", &[]) };
    queue.keep(&set("shop"), [(container("a"), asked)].into());
    assert!(reads_agent(&mut queue));
    queue.hurry(&set("shop"));
    assert!(!reads_agent(&mut queue));
}
