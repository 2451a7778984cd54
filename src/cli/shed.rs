//! `guardian shed`: takes a pod out of its Services for a while.

use std::time::Duration;

use super::flags::duration;
use crate::ops::shed::Shed;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::dry;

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
    #[arg(long = "for", value_name = "DURATION", value_parser = duration(24), required_unless_present = "end")]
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
        let shed = Shed { namespace: &namespace, pod: &args.pod, time: args.time, because: &args.because, dry_run: args.dry_run };
        let state = match shed.request(&cluster).await? {
            Some(until) => format!("gets no new connections until {}", guardian_status::time(until)),
            None => "is serving again".to_owned(),
        };
        anstream::println!("pod {} {state}{}", args.pod, dry(args.dry_run));
        Ok(())
    })
}
