use std::collections::BTreeMap;

use guardian_hook::protocol::{MAX_TAIL, PROTOCOL, Probe, Program, RunResult, Sample, Tail};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Status;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::sync::oneshot;

use super::connections::MOST;
use super::*;

/// The runner's end of a connection.
struct Runner {
    stdin: DuplexStream,
    stdout: DuplexStream,
    status: oneshot::Sender<Status>,
}

impl Runner {
    /// Reads a request and answers each of its queries.
    async fn answer(&mut self) -> Collect {
        let length = self.stdin.read_u32().await.unwrap();
        let mut bytes = vec![0; usize::try_from(length).unwrap()];
        self.stdin.read_exact(&mut bytes).await.unwrap();
        let request: Collect = serde_json::from_slice(&bytes).unwrap();
        for probe in &request.probes {
            let (result, stdout) = (RunResult::Exited { code: 0 }, Tail { text: "primary".to_owned(), dropped: 0 });
            let sample =
                Sample { name: probe.name.clone(), result, duration_ms: 1, stdout, stderr: Tail::default(), age_ms: None };
            self.say(&Collected::Probe(sample)).await;
        }
        self.say(&Collected::Usage(guardian_hook::protocol::Usage::default())).await;
        request
    }

    async fn say(&mut self, line: &Collected) {
        self.stdout.write_all(format!("{}\n", serde_json::to_string(line).unwrap()).as_bytes()).await.unwrap();
    }

    fn end(self) {
        self.status.send(Status::default()).unwrap();
    }
}

fn connection() -> (Session, Runner) {
    let (stdin, to_us) = duplex(1024);
    let (stdout, from_us) = duplex(1024);
    let (status, ended) = oneshot::channel();
    let session = Session::new(Process {
        stdin: to_us,
        stdout,
        stderr: duplex(1).0,
        status: ended,
        connection: tokio::task::JoinSet::new(),
    });
    (session, Runner { stdin, stdout: from_us, status })
}

fn queries(pod: &str, wait_ms: u64) -> Queries {
    let question = |name: &str| Probe {
        name: name.to_owned(),
        program: Program::Command(vec!["x".to_owned()]),
        env: BTreeMap::new(),
        timeout_ms: 5000,
        max_output: 4096,
    };
    let probes = vec![question("role"), question("metrics.clients")];
    let request = Collect { wait_ms, ..Collect::new(format!("uid-{pod}"), probes) };
    Queries { namespace: "shop".to_owned(), pod: pod.to_owned(), container: "redis".to_owned(), runner: None, request }
}

async fn ask_once(session: &mut Session, queries: &Queries) -> (Vec<String>, Result<Option<RunnerOutput>, ExecError>) {
    let mut names = Vec::new();
    let mut heard = |line| match line {
        Collected::Probe(sample) => names.push(sample.name),
        Collected::Usage(_) => names.push("usage".to_owned()),
        other => panic!("{other:?}"),
    };
    let said = ask(session, queries, &frame(&queries.request).unwrap(), &mut heard).await;
    (names, said)
}

#[tokio::test]
async fn one_connection_serves_one_request_after_the_other() {
    let (mut session, mut runner) = connection();
    let queries = queries("redis-0", 15_000);
    for _ in 0..3 {
        let ((names, said), asked) = tokio::join!(ask_once(&mut session, &queries), runner.answer());
        assert!(said.unwrap().is_none(), "the runner has not ended");
        assert_eq!(names, ["role", "metrics.clients", "usage"]);
        assert_eq!(asked, queries.request);
    }
}

#[tokio::test]
async fn a_runner_that_ends_within_an_answer_is_told_from_one_that_waits() {
    let (mut session, runner) = connection();
    let queries = queries("redis-0", 15_000);
    runner.end();
    let (names, said) = ask_once(&mut session, &queries).await;
    assert!(said.unwrap().is_some() && names.is_empty());
    let (mut session, runner) = connection();
    drop(runner.status);
    assert!(matches!(ask_once(&mut session, &queries).await.1, Err(ExecError::Cut)));
}

#[tokio::test]
async fn only_the_exit_code_of_sigkill_counts_as_a_killed_runner() {
    let exited = |code: &str| serde_json::json!({"details": {"causes": [{"reason": "ExitCode", "message": code}]}});
    for (status, expected) in
        [(Some(exited("137")), true), (Some(exited("1")), false), (Some(serde_json::json!({})), false), (None, false)]
    {
        let (mut session, runner) = connection();
        let is_killed = session.is_killed();
        assert!(!session.has_ended());
        match status {
            Some(status) => runner.status.send(serde_json::from_value(status).unwrap()).unwrap(),
            None => drop(runner),
        }
        assert_eq!(is_killed.await, expected);
        assert!(session.has_ended() && ask_once(&mut session, &queries("redis-0", 0)).await.0.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn a_connection_without_answers_is_given_up() {
    let (mut session, _runner) = connection();
    let (names, said) = ask_once(&mut session, &queries("redis-0", 15_000)).await;
    assert!(names.is_empty() && matches!(said, Err(ExecError::Silent(_))));
}

#[tokio::test(start_paused = true)]
async fn a_role_that_does_not_come_is_missed_after_its_own_time_and_a_metric_behind_it_has_all_of_its_own() {
    let mut queries = queries("redis-0", 15_000);
    queries.request.probes[1].timeout_ms = 60_000;
    for (is_answered, seconds) in [(false, 5), (true, 60)] {
        let (mut session, mut runner) = connection();
        if is_answered {
            let (result, stdout, stderr) = (RunResult::Exited { code: 0 }, Tail::default(), Tail::default());
            runner
                .say(&Collected::Probe(Sample { name: "role".into(), result, duration_ms: 1, stdout, stderr, age_ms: None }))
                .await;
        }
        let (_, said) = ask_once(&mut session, &queries).await;
        assert!(matches!(said, Err(ExecError::Silent(after)) if after == CONNECT + Duration::from_secs(seconds)), "{seconds}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_connection_is_kept_as_long_as_its_runner_waits() {
    let connections = OpenConnections::default();
    let of = |pod: &str| Place::of(&queries(pod, 0));
    let put = |pod: &str, wait_ms: u64| {
        let (session, runner) = connection();
        connections.put(of(pod), session, Duration::from_millis(wait_ms));
        runner
    };
    let _once = put("once", 0);
    assert!(!connections.has(&of("once")), "it does not wait");

    let (ended, waiting) = (put("ended", 15_000), put("waiting", 15_000));
    ended.end();
    assert!(connections.take(&of("ended")).is_none() && connections.take(&of("waiting")).is_some());
    assert!(connections.take(&of("waiting")).is_none(), "it has one user at a time");
    drop(waiting);

    let _idle = put("idle", 15_000);
    tokio::time::advance(Duration::from_secs(16)).await;
    let _other = put("other", 15_000);
    assert!(!connections.has(&of("idle")) && connections.has(&of("other")));
}

#[tokio::test]
async fn no_more_connections_are_kept_than_there_is_room_for() {
    let connections = OpenConnections::default();
    let runners = (0..=MOST).map(|n| {
        let (session, runner) = connection();
        let queries = queries(&format!("redis-{n}"), 15_000);
        connections.put(Place::of(&queries), session, Duration::from_millis(queries.request.wait_ms));
        runner
    });
    let mut runners: Vec<_> = runners.collect();
    let has = |n: usize| connections.has(&Place::of(&queries(&format!("redis-{n}"), 0)));
    assert!(has(0) && has(MOST - 1) && !has(MOST));
    assert_eq!(runners[MOST].answer().await.probes, [], "the runner is asked to end, and is not cut off");

    let (session, _runner) = connection();
    connections.put(Place::of(&queries("often", 0)), session, Duration::from_secs(9));
    assert!(connections.has(&Place::of(&queries("often", 0))) && has(0) && !has(MOST - 1));
}

fn ended(code: i32) -> Outcome {
    Outcome::of("r-1", RunResult::Exited { code })
}

#[tokio::test]
async fn a_command_starts_over_an_open_connection_and_its_outcome_comes_over_it() {
    let request = Request {
        version: PROTOCOL,
        pod_uid: "uid-redis-0".to_owned(),
        run_id: "r-1".to_owned(),
        hook: "switchover".to_owned(),
        program: Program::Command(vec!["failover".to_owned()]),
        env: BTreeMap::new(),
        timeout_ms: 1000,
        stream: false,
        raw: false,
        ends_with_client: false,
        receipts: false,
        undo: None,
        undo_timeout_ms: None,
    };
    let (session, mut runner) = connection();
    let runs = async {
        assert_eq!(runner.answer().await.run.as_deref(), Some(&request));
        runner.stdout.write_all(format!("{}\n", serde_json::to_string(&ended(3)).unwrap()).as_bytes()).await.unwrap();
        runner.end();
    };
    let (sooner, ()) = tokio::join!(over(session, &request), runs);
    assert!(matches!(sooner, RecordedOutcome::Ended(outcome) if outcome == ended(3)));

    let (session, mut runner) = connection();
    let refuses = async {
        runner.say(&Collected::Refused { why: guardian_hook::protocol::Refusal::Unknown }).await;
        runner.end();
    };
    let (sooner, ()) = tokio::join!(over(session, &request), refuses);
    assert!(matches!(sooner, RecordedOutcome::NotTaken), "an older runner");
}

#[tokio::test(start_paused = true)]
async fn of_two_connections_the_one_that_knows_the_outcome_counts() {
    let interrupted = || Ok(Outcome::of("r-1", RunResult::Interrupted));
    let unreachable = || Err(ExecError::Silent(CONNECT));
    let told = async |exec: Result<Outcome, ExecError>, sooner: RecordedOutcome, exec_first: bool| {
        let after = |is_first: bool| tokio::time::sleep(Duration::from_secs(u64::from(!is_first)));
        let exec = async {
            after(exec_first).await;
            exec
        };
        let sooner = async {
            after(!exec_first).await;
            sooner
        };
        first_outcome(pin!(exec), pin!(sooner)).await
    };
    for exec_first in [true, false] {
        for exec in [interrupted(), unreachable()] {
            assert_eq!(told(exec, RecordedOutcome::Ended(ended(1)), exec_first).await.unwrap(), ended(1));
        }
        assert_eq!(told(Ok(ended(0)), RecordedOutcome::Unknown, exec_first).await.unwrap(), ended(0));
        let lost = told(unreachable(), RecordedOutcome::Unknown, exec_first).await.unwrap_err();
        assert!(!lost.is_before_the_request(), "it may have been started");
        assert!(told(unreachable(), RecordedOutcome::NotTaken, exec_first).await.unwrap_err().is_before_the_request());
    }
}

#[test]
fn a_command_that_holds_and_prints_for_hours_fills_no_memory() {
    let mut awaited = Awaited::new(Some("locked"));
    for _ in 0..100 {
        assert!(!awaited.comes_with(&[b'x'; MAX_TAIL]) && !awaited.comes_with(b"locked no\n"));
    }
    assert!(!awaited.comes_with(b"one\n loc") && awaited.comes_with(b"ked\r\ntwo"));
    assert!(!awaited.comes_with(b"locked\n"), "once");
    assert!(awaited.printed.capacity() <= 4 * MAX_TAIL, "{}", awaited.printed.capacity());
}
