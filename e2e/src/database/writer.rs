//! A client that writes one number after the other, and logs each one that the database has acknowledged.

use k8s_openapi::jiff::Timestamp;
use serde_json::json;

use super::Database;
use crate::{Failure, Namespace, Outcome, eventually};

/// Where a writer runs, and what it writes.
#[derive(Clone, Copy, Default)]
pub struct WriterSpec<'a> {
    /// Its node. Without one, the scheduler chooses.
    pub node: Option<&'a str>,
    /// The server that it writes to, as `HOST` for `workload.sh`. Without one, it writes to the primary.
    pub host: Option<&'a str>,
    /// Its first number.
    pub first: u64,
    /// Whether it keeps its connection, as a connection pool does.
    pub keeps_connection: bool,
}

/// Each number is written until that is acknowledged, and only then printed. The pauses leave the processors to the database.
const CONNECTS_EACH_TIME: &str =
    "while :; do until put $n > /dev/null 2>&1; do sleep 0.1; done; echo $n; n=$((n + 1)); sleep 0.1; done";

/// The client connects again only if its connection ends or gives no answer. After an error, it tries the same connection again.
const KEEPS_CONNECTION: &str = r#"
trap '' PIPE
exec 2> /dev/null
while sleep 0.2; do
  rm -f /tmp/requests /tmp/answers
  mkfifo /tmp/requests /tmp/answers
  connect < /tmp/requests > /tmp/answers &
  client=$!
  # A signal can interrupt the opening of a FIFO. Without `command`, that would end the shell.
  command exec 3> /tmp/requests 4< /tmp/answers
  while statement $n >&3 && answer=$(timeout 15 head -n 1 <&4) && [ -n "$answer" ]; do
    if [ "$answer" = $n ]; then echo $n; n=$((n + 1)); fi
    sleep 0.3
  done
  exec 3>&- 4<&-
  kill -9 $client
  wait $client
done"#;

/// The pod of a client.
pub struct Writer<'a> {
    pub(super) ns: &'a Namespace,
    pub(super) pod: &'static str,
}

impl Writer<'_> {
    pub(super) async fn start(&self, database: &Database<'_>, spec: WriterSpec<'_>) -> Outcome {
        let write = if spec.keeps_connection { KEEPS_CONNECTION } else { CONNECTS_EACH_TIME };
        let pod = json!({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": self.pod},
            "spec": {
                "nodeName": spec.node.unwrap_or_default(),
                "restartPolicy": "Never",
                "terminationGracePeriodSeconds": 0,
                "containers": [{
                    "name": "writer",
                    "image": database.container.image,
                    "env": [{"name": "HOST", "value": spec.host.unwrap_or_default()}],
                    "command": ["sh", "-c", format!("{}n={}; {write}", database.engine.workload, spec.first)],
                }],
            },
        });
        self.ns.kubectl.apply_objects(&[pod]).await.map(drop)
    }

    /// The last number that was acknowledged.
    ///
    /// # Errors
    /// If there is none yet.
    pub async fn acknowledged(&self) -> Outcome<u64> {
        let log = self.ns.kubectl.run(&["logs", self.pod, "--tail=1"]).await?.ok()?.stdout;
        log.trim().parse().map_err(|_| Failure::Unexpected(format!("the writer says: {log}")))
    }

    /// Waits until more than `count` further writes are acknowledged, and returns the last number.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn goes_on(&self, count: u64) -> Outcome<u64> {
        let before = eventually("a write is acknowledged", async || self.acknowledged().await).await?;
        eventually("further writes are acknowledged", async || match self.acknowledged().await? {
            now if now > before + count => Ok(now),
            now => Err(Failure::Unexpected(format!("the last one is {now}"))),
        })
        .await
    }

    /// The longest time between two acknowledged writes from this number on, in seconds.
    ///
    /// # Errors
    /// If the log cannot be read.
    pub async fn longest_pause(&self, from: u64) -> Outcome<f64> {
        let log = self.ns.kubectl.run(&["logs", self.pod, "--timestamps"]).await?.ok()?.stdout;
        let lines = log.lines().filter_map(|line| line.split_once(' ')).skip_while(|(_, number)| number.parse() != Ok(from));
        let times: Vec<Timestamp> = lines.flat_map(|(time, _)| time.parse()).collect();
        Ok(times.iter().zip(times.iter().skip(1)).map(|(one, next)| next.duration_since(*one).as_secs_f64()).fold(0.0, f64::max))
    }
}
