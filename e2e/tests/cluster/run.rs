//! Tasks and hooks that a user runs.

use guardian_e2e::{Done, Failure, Namespace, Outcome, application, guardian, guardian_started, installation, namespace, policy};
use guardian_ledger::Verdict;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::process::Child;

use crate::admission::policy_text;

const TASKS: &str = "hooks: {preStop: {command: ['true']}}\n\
    tasks: {meet: {script: meet.sh, timeout: 50s}, where: {script: where.sh, target: all}, fail: {command: [sh, -c, 'echo no >&2; exit 9']}, \
    slow: {command: [sleep, '30'], timeout: 1s}, much: {command: [sh, -c, 'seq 1 200000'], target: 'ordinal:0'}, \
    dump: {command: [head, -c, '30000000', /dev/zero], timeout: 3m}}";

/// Records its start, prints a line, and runs until the test writes an exit code to `/data/go`.
const MEET: &str = r#"#!/bin/sh
set -eu
echo "$GUARDIAN_REASON" >> /data/starts
echo begun
until [ -s /data/go ]; do sleep 0.1; done
echo ended >&2
exit "$(cat /data/go)"
"#;
const WHERE: &str = "#!/bin/sh\necho \"$GUARDIAN_HOOK in $GUARDIAN_POD, peers $GUARDIAN_PEERS\"\n";

/// Creates a guarded StatefulSet with this many replicas and waits until all of its pods are ready.
async fn ready(ns: &Namespace, replicas: u32) -> Outcome {
    let text = policy_text("app", TASKS);
    let scripts = [("meet.sh", MEET), ("where.sh", WHERE)];
    ns.kubectl.apply_objects(&[policy("app", &text, &scripts), application("app", replicas)]).await?;
    for ordinal in 0..replicas {
        ns.ready(&format!("app-{ordinal}")).await?;
    }
    Ok(())
}

async fn run(ns: &Namespace, arguments: &[&str]) -> Outcome<Done> {
    let installation = installation();
    guardian(&[&["run", "-n", &ns.name, "--installation", &installation, "app"], arguments].concat()).await
}

/// Starts the task `meet` and waits for its first line of output.
async fn begun(ns: &Namespace) -> Outcome<Child> {
    let installation = installation();
    let mut child = guardian_started(&["run", "-n", &ns.name, "--installation", &installation, "app", "meet"])?;
    let mut stdout = BufReader::new(child.stdout.take().ok_or_else(|| Failure::Unexpected("no pipe".to_owned()))?);
    let mut line = String::new();
    let heard = stdout.read_line(&mut line).await.map_err(|error| Failure::Run("reading its output".to_owned(), error))?;
    if line == "begun\n" {
        return Ok(child);
    }
    Err(Failure::Unexpected(format!("{heard} bytes: {line:?}; {}", rest(&mut child).await?)))
}

/// The rest of its standard error.
async fn rest(child: &mut Child) -> Outcome<String> {
    let mut text = String::new();
    if let Some(mut stderr) = child.stderr.take() {
        stderr.read_to_string(&mut text).await.map_err(|error| Failure::Run("reading its errors".to_owned(), error))?;
    }
    Ok(text)
}

async fn go(ns: &Namespace, exit_code: &str) -> Outcome {
    ns.kubectl.exec("app-0", &["sh", "-c", &format!("echo {exit_code} > /data/go")]).await.map(drop)
}

/// Waits until no episode is open. Returns the records of the commands, oldest first: hook, pod, verdict and message.
async fn closed(ns: &Namespace) -> Outcome<Vec<(String, String, Verdict, String)>> {
    let ledger = ns
        .until_ledger("app", "nothing is open", |ledger| {
            let open = &ledger.state.episodes;
            if open.is_empty() { Ok(()) } else { Err(format!("{open:?}")) }
        })
        .await?;
    let records = ledger.records().filter(|record| record.reason == "Requested");
    Ok(records.map(|record| (record.hook, record.pod, record.verdict, record.message)).collect())
}

#[tokio::test]
async fn what_a_task_writes_comes_while_it_runs_and_its_exit_code_is_passed_on_and_recorded() -> Outcome {
    namespace::enabled("run", async |ns| {
        ready(ns, 1).await?;
        let mut child = begun(ns).await?;
        let held = run(ns, &["fail"]).await?;
        assert!(held.code == Some(1) && held.stderr.contains("pod app-0 is busy with tasks.meet"), "{held:?}");
        go(ns, "5").await?;
        let stderr = rest(&mut child).await?;
        let code = child.wait().await.map_err(|error| Failure::Run("waiting for it".to_owned(), error))?.code();
        assert_eq!(code, Some(5), "{stderr}");
        assert!(stderr.starts_with("ended\nguardian: pod app-0: tasks.meet exited with code 5"), "{stderr}");
        let closed = closed(ns).await?;
        let [(hook, pod, verdict, message)] = &closed[..] else { panic!("{closed:?}") };
        assert_eq!((hook.as_str(), pod.as_str(), *verdict), ("tasks.meet", "app-0", Verdict::Failed));
        assert!(message.starts_with("requested by ") && message.contains("last output: ended"), "{message}");
        assert_eq!(ns.kubectl.exec("app-0", &["cat", "/data/starts"]).await?, "Requested\n");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_task_whose_caller_was_killed_goes_on_and_the_controller_writes_down_its_end() -> Outcome {
    namespace::enabled("run-killed", async |ns| {
        ready(ns, 1).await?;
        let mut child = begun(ns).await?;
        child.kill().await.map_err(|error| Failure::Run("killing it".to_owned(), error))?;
        go(ns, "0").await?;
        let closed = closed(ns).await?;
        let [(hook, pod, verdict, message)] = &closed[..] else { panic!("{closed:?}") };
        assert_eq!((hook.as_str(), pod.as_str(), *verdict), ("tasks.meet", "app-0", Verdict::Succeeded), "{message}");
        assert_eq!(ns.kubectl.exec("app-0", &["cat", "/data/starts"]).await?, "Requested\n", "it was started once");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn each_end_is_told_by_its_exit_code_and_all_that_is_written_comes() -> Outcome {
    namespace::enabled("run-ends", async |ns| {
        ready(ns, 2).await?;
        let failed = run(ns, &["fail", "--pod", "app-1"]).await?;
        assert_eq!((failed.code, failed.stdout.as_str()), (Some(9), ""), "{}", failed.stderr);
        assert!(failed.stderr.starts_with("no\nguardian: pod app-1: tasks.fail exited with code 9"), "{}", failed.stderr);
        let slow = run(ns, &["slow", "--pod", "app-0"]).await?;
        assert!(slow.code == Some(124) && slow.stderr.contains("was killed at its timeout"), "{slow:?}");
        let much = run(ns, &["much"]).await?.ok()?;
        let expected: String = (1..=200_000).map(|n| format!("{n}\n")).collect();
        assert!(much.stdout == expected, "{} bytes of {}: {}", much.stdout.len(), expected.len(), much.stderr);

        let everywhere: Value = run(ns, &["where", "-o", "json"]).await?.json()?;
        let said: Vec<&Value> = everywhere["runs"].as_array().into_iter().flatten().map(|run| &run["stdout"]).collect();
        let expected = [("app-0", "app-1"), ("app-1", "app-0")];
        let expected = expected.map(|(pod, peer)| json!(format!("tasks.where in {pod}, peers {peer}.app.{}.svc\n", ns.name)));
        assert_eq!(said, expected.iter().collect::<Vec<_>>());
        assert_eq!(closed(ns).await?.len(), 5);
        Ok(())
    })
    .await
}

/// The dump is larger than all buffers between the pod and the reader together.
#[tokio::test]
async fn a_reader_that_pauses_slows_a_dump_down_and_exit_code_0_means_every_byte() -> Outcome {
    namespace::enabled("run-pause", async |ns| {
        ready(ns, 1).await?;
        let mut child = guardian_started(&["run", "-n", &ns.name, "--installation", &installation(), "app", "dump"])?;
        let mut output = child.stdout.take().ok_or_else(|| Failure::Unexpected("no output".to_owned()))?;
        let unread = |error| Failure::Run("reading the dump".to_owned(), error);
        let mut dump = vec![output.read_u8().await.map_err(unread)?];
        tokio::time::sleep(std::time::Duration::from_secs(15)).await;
        output.read_to_end(&mut dump).await.map_err(unread)?;
        // On a busy machine, the end of an exec's output is sometimes lost on the way. That has to be an error.
        let expected_code = i32::from(dump.len() != 30_000_000);
        assert_eq!(child.wait().await.map_err(unread)?.code(), Some(expected_code), "{} bytes", dump.len());
        assert!(dump.len() > 25_000_000, "the pause has cost all but {} bytes", dump.len());
        Ok(())
    })
    .await
}
