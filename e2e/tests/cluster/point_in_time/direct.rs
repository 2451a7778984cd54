//! The direct connection of a restore: its ends are killed, and the network drops its packets.

use guardian_e2e::{Done, Namespace, Outcome, eventually, namespace};

use super::{NOW, apply, assert_fails, run, settled};
use crate::backups::bucket::{Bucket, with_bucket};
use crate::backups::jobs::WITHIN;
use crate::backups::postgres::{CREATE, DIGEST, FIRST, INSERT, SET, sql};

/// Prints the ID of the receiver's process in the pod of a restore.
const RECEIVER: &str = r#"for process in /proc/[0-9]*; do
  [ "$(readlink $process/exe)" != /guardian-restore/guardian ] || echo ${process##*/}; done"#;

/// Has the nodes drop what pods send to open a connection to a random port of this machine, until the shell ends.
const DROP: &str = r#"rule() { for node in 0 1 2; do
    "$GUARDIAN_NODES/node-exec.sh" $node iptables $1 FORWARD -p tcp --syn -d ${NET:-10.99.0}.1 --dport 32768:65535 -j DROP; done; }
  (trap 'rule -D' EXIT; rule -I"#;

/// Starts a restore whose restic pauses in the middle of this file, and then runs a command that knows the restore's process as `$!`.
async fn interrupted(bucket: &Bucket<'_>, restore: &str, file: &str, command: &str) -> Outcome<Done> {
    // The log is also read before the pod exists, to find the place at which the replay stops.
    let pausing = format!(
        r#"#!/bin/sh
case $* in *{file}) grep -q 'go directly' $work/log;; *) false;; esac || exec $real "$@"
$real "$@" > $work/file; head -c 3000000 $work/file; : > $work/begun
while kill -0 $PPID; do sleep 0.2; done"#
    );
    let line = format!(
        r#"export work=$RESTIC_CACHE_DIR real=$(command -v restic)
cat > $work/restic <<'SCRIPT'
{pausing}
SCRIPT
chmod +x $work/restic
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

#[tokio::test]
async fn a_killed_end_fails_the_restore_and_dropped_packets_make_it_use_exec() -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("direct", WITHIN, async |ns| {
            apply(ns, "postgres-basic", ["change-me", "a-password"]).await?;
            settled(ns).await?;
            sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
            run(bucket, ns, "backup base --rate-limit 8Mi").await?.ok()?;
            sql(ns, FIRST, INSERT).await?;
            let (digest, moment) = (sql(ns, FIRST, DIGEST).await?, sql(ns, FIRST, NOW).await?.trim().to_owned());
            run(bucket, ns, "backup log").await?.ok()?;
            let restore = |pod: &str| format!("guardian restore time -n {} {SET} --to-time {moment} --to {pod}", ns.name);

            let kill = format!("kubectl exec -n {} receiver -- sh -c 'kill -9 $({RECEIVER})'", ns.name);
            let killed = interrupted(bucket, &restore("receiver"), "log.tar", &kill).await?;
            assert_fails(&killed, "the connection to receiver has ended during the step `replay`");
            delete(ns, "receiver").await?;

            let killed = interrupted(bucket, &restore("sender"), "base.tar", "kill -9 $!").await?;
            assert!(killed.code == Some(137) && killed.stderr.contains("go directly"), "{killed:?}");
            let has_ended = format!(r#"[ -z "$({RECEIVER})" ]"#);
            eventually("the receiver has ended", async || ns.kubectl.exec("sender", &["sh", "-c", &has_ended]).await).await?;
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
