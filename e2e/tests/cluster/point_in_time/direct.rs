//! The direct connection of backups, proofs and restores: its ends are killed, and the network drops its packets.

use guardian_e2e::{Done, Namespace, Outcome, eventually, namespace};

use super::{NOW, apply, assert_fails, run, settled, until_sql};
use crate::backups::bucket::{Bucket, with_bucket};
use crate::backups::jobs::{Jobs, WITHIN};
use crate::backups::postgres::{CREATE, DIGEST, FIRST, INSERT, SET, sql};

/// Prints the ID of the process with the guardian's program in a pod.
const PROGRAM: &str = r#"for process in /proc/[0-9]*; do
  case $(readlink $process/exe) in */guardian-????????????????" (deleted)") echo ${process##*/};; esac; done"#;
/// Writes enough data for a direct connection, and no WAL.
const BULK: &str = r"create unlogged table bulk as select repeat('x', 1000) from generate_series(1, 280000)";
const DIRECT: &str = "takes a direct connection";

/// Has the nodes drop what pods send to open a connection to a random port of this machine, until the shell ends.
const DROP: &str = r#"rule() { for node in 0 1 2; do
    "$GUARDIAN_NODES/node-exec.sh" $node iptables $1 FORWARD -p tcp --syn -d ${NET:-10.99.0}.1 --dport 32768:65535 -j DROP; done; }
  (trap 'rule -D' EXIT; rule -I"#;

/// Starts a restore whose restic pauses in the middle of the base backup, and then runs a command that knows the restore's process as `$!`.
async fn interrupted(bucket: &Bucket<'_>, restore: &str, command: &str) -> Outcome<Done> {
    let pausing = r#"#!/bin/sh
case $* in *base.tar) ;; *) exec $real "$@";; esac
$real "$@" > $work/file; head -c 3000000 $work/file; rm $work/file; : > $work/begun
while kill -0 $PPID; do sleep 0.2; done"#;
    let line = format!(
        r#"export work=$RESTIC_CACHE_DIR real=$(command -v restic)
cat > $work/restic <<'SCRIPT'
{pausing}
SCRIPT
chmod +x $work/restic; rm -f $work/begun
PATH=$work:$PATH {restore} 2> $work/log &
until [ -e $work/begun ] || ! kill -0 $!; do sleep 0.2; done
{command}
code=0; wait $! || code=$?; cat $work/log >&2; exit $code"#
    );
    bucket.shell(&line).await
}

async fn delete(ns: &Namespace, pod: &str) -> Outcome {
    ns.expect_deletion(&format!("{pod}-data-*")).await;
    ns.kubectl.run(&["delete", "pod", pod, "--wait=false"]).await?.ok().map(drop)
}

async fn until_program_is_gone(ns: &Namespace, pod: &str) -> Outcome {
    let is_gone = format!(
        r#"[ -z "$({PROGRAM})" ] && ! ls /guardian /guardian-restore 2> /dev/null | grep -E '^(output|guardian)-[0-9a-f]{{16}}$'"#
    );
    eventually("the program has ended", async || ns.kubectl.exec(pod, &["sh", "-c", &is_gone]).await).await.map(drop)
}

/// A dump takes the connection, is not stored if that breaks, and takes exec if there is none.
async fn dumps(bucket: &Bucket<'_>, ns: &Namespace) -> Outcome {
    let create = format!("guardian backup create -n {} {SET}", ns.name);
    let kill = async {
        let is_dumping = "select count(*) from pg_stat_activity where query like 'COPY%bulk%'";
        until_sql(ns, FIRST, is_dumping, "1").await?;
        ns.kubectl.exec(FIRST, &["sh", "-c", &format!("kill -9 $({PROGRAM})")]).await
    };
    let slow = format!("{create} --rate-limit 1Mi");
    let (killed, _) = tokio::try_join!(bucket.shell(&slow), kill)?;
    assert!(killed.code == Some(1) && killed.stderr.contains(DIRECT), "{killed:?}");
    assert_eq!(bucket.shell("restic snapshots --json --path /dump").await?.json()?.to_string(), "[]");

    let blocked = bucket.shell(&format!("{DROP}; {create})")).await?.ok()?;
    assert!(blocked.stderr.contains("through the API server") && blocked.stderr.contains("timed out"), "{blocked:?}");
    until_program_is_gone(ns, FIRST).await
}

#[tokio::test]
async fn much_data_bypasses_the_api_server_unless_packets_are_dropped_and_a_killed_end_fails_its_transfer() -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("direct", WITHIN, async |ns| {
            apply(ns, "postgres-basic", ["192Mi", "512Mi"]).await?;
            settled(ns).await?;
            sql(ns, FIRST, &format!("{CREATE}; {INSERT}; {BULK}")).await?;
            sql(ns, FIRST, "checkpoint").await?;
            Box::pin(dumps(bucket, ns)).await?;
            let jobs = Jobs { home: bucket.ns, ns, set: SET };
            jobs.scheduled(&["--point-in-time"], async || {
                jobs.succeeds("backup", DIRECT).await?;
                jobs.succeeds("base", DIRECT).await?;
                let proof = jobs.start("proof").await?;
                jobs.ends(&proof, true, &format!("{FIRST} {DIRECT}")).await?;
                jobs.ends(&proof, true, &format!("guardian-proof-{SET} {DIRECT}")).await
            })
            .await?;
            sql(ns, FIRST, INSERT).await?;
            let (digest, moment) = (sql(ns, FIRST, DIGEST).await?, sql(ns, FIRST, NOW).await?.trim().to_owned());
            run(bucket, ns, "backup log").await?.ok()?;
            let restore = |pod: &str| format!("guardian restore time -n {} {SET} --to-time {moment} --to {pod}", ns.name);

            let kill = format!("kubectl exec -n {} receiver -- sh -c 'kill -9 $({PROGRAM})'", ns.name);
            let killed = interrupted(bucket, &restore("receiver"), &kill).await?;
            assert_fails(&killed, "the connection to receiver has ended during the step `unpack`");
            delete(ns, "receiver").await?;

            let killed = interrupted(bucket, &restore("sender"), "kill -9 $!").await?;
            assert!(killed.code == Some(137) && killed.stderr.contains(DIRECT), "{killed:?}");
            until_program_is_gone(ns, "sender").await?;
            delete(ns, "sender").await?;

            let slow = bucket.shell(&format!("{DROP}; {})", restore("slow"))).await?.ok()?;
            assert!(slow.stderr.contains("through the API server") && slow.stderr.contains("timed out"), "{slow:?}");
            assert_eq!(ns.kubectl.exec("slow", &["psql", "-Atc", DIGEST]).await?, digest);
            delete(ns, "slow").await
        })
        .await
    })
    .await
}
