//! `guardian shed`: takes a pod out of its Services for a while.

use std::time::Duration;

use guardian_core::names;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Patch, PatchParams};
use kube::runtime::wait::{self, Condition, await_condition};
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::connection::Connection;
use crate::ops::cluster::call;
use crate::ops::failure::Failure;
use crate::ops::now;
use crate::{errors, known};

/// Time limit for the controller to follow the request. It usually takes a tenth of a second.
const FOLLOWS: Duration = Duration::from_secs(10);
/// Maximum duration. For a longer one, there is the number of replicas.
const LONGEST: Duration = Duration::from_secs(24 * 3600);

/// Take a pod out of its Services for a while
///
/// The Services in `traffic` of the policy send no new connections to the pod. The pod keeps running, and existing connections stay until the hook
/// `traffic.drain` closes them. When the time is over, the pod serves again. The last serving pod of a StatefulSet is never taken out. You need
/// permission to patch the pod.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian shed -n shop redis-1 --for 5m
  guardian shed -n shop redis-1 --for 1h --because 'slow disk, INC-17'
  guardian shed -n shop redis-1 --end")]
pub(super) struct Args {
    /// The pod
    pod: String,
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    namespace: Option<String>,
    /// How long, such as 30s, 5m or 1h30m; at most 24h
    #[arg(long = "for", value_name = "DURATION", value_parser = time, required_unless_present = "end")]
    time: Option<Duration>,
    /// Reason, for the history
    #[arg(long, value_name = "TEXT", default_value = "")]
    because: String,
    /// Let the pod serve again now
    #[arg(long, conflicts_with = "time")]
    end: bool,
    /// Only validate the change on the server, without storing it
    #[arg(long)]
    dry_run: bool,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        let namespace = cluster.namespace_or_default(args.namespace.as_deref());
        let pods: Api<Pod> = cluster.api(&namespace);
        let found = call(format!("read the pod {} in {namespace}", args.pod), pods.get_opt(&args.pod)).await?;
        let pod = found.ok_or_else(|| format!("there is no pod {} in {namespace}", args.pod))?;
        if !pod.labels().contains_key(names::SERVING) {
            let why = "its policy has no `traffic`, or the pod is older than that (see `guardian status`)";
            return Err(format!("pod {} has no label {}: {why}", args.pod, names::SERVING).into());
        }
        // The API server's clock counts: with a local clock that is an hour behind, a short time would already be over.
        let until = match args.time {
            Some(time) => (now() + cluster.ahead().await).checked_add(time).ok(),
            None => None,
        };
        let request = until.map(|until| format!("{until} {}", args.because).trim_end().to_owned());
        let patch = json!({"metadata": {"uid": pod.uid(), "annotations": {(names::SHED): request}}});
        let params = PatchParams { dry_run: args.dry_run, ..PatchParams::default() };
        let what = format!("annotate the pod {} in {namespace}", args.pod);
        call(what, pods.patch_metadata(&args.pod, &params, &Patch::Merge(patch))).await?;
        if args.dry_run {
            anstream::println!("pod {} {} (dry run)", args.pod, told(until));
            return Ok(());
        }
        let wanted = if args.end { "true" } else { "false" };
        match tokio::time::timeout(FOLLOWS, await_condition(pods, &args.pod, labelled(wanted))).await {
            Ok(Ok(_)) => anstream::println!("pod {} {}", args.pod, told(until)),
            Ok(Err(wait::Error::ProbeFailed(error))) => {
                let why = format!("pod {} cannot be watched: {}", args.pod, errors::watch(&error));
                return Err(
                    format!("the request is stored, but whether the controller follows it is unknown, because {why}").into()
                );
            }
            Err(_elapsed) => {
                let seconds = FOLLOWS.as_secs();
                return Err(format!(
                    "the controller has not changed the pod's label within {seconds} s: the Events of the StatefulSet say why \
                     (`kubectl get events`), or the controller is not running (`guardian check`). The request stays until you \
                     withdraw it with --end"
                )
                .into());
            }
        }
        Ok(())
    })
}

fn told(until: Option<Timestamp>) -> String {
    until.map_or_else(|| "is serving again".to_owned(), |until| format!("gets no new connections until {}", known::time(until)))
}

fn labelled(wanted: &'static str) -> impl Condition<Pod> {
    move |pod: Option<&Pod>| pod.is_some_and(|pod| pod.labels().get(names::SERVING).is_some_and(|serving| serving == wanted))
}

fn time(text: &str) -> Result<Duration, String> {
    let time = guardian_core::policy::duration(text).ok_or("write a duration such as 30s, 5m or 1h30m")?;
    if time.is_zero() || time > LONGEST { Err("at least 1 ms, and at most 24h".to_owned()) } else { Ok(time) }
}
