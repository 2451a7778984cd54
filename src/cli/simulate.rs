//! `guardian simulate`: simulates what a policy does in a certain event, without a cluster.

mod options;
mod report;

use std::path::PathBuf;
use std::time::Duration;

use guardian_advice::simulation::{Fails, MAX_TIMES, Options, Scenario, Script};
use options::{Scenarios, fails, lasts, position, role, time};
use serde_json::json;

use super::flags::files::Files;
use super::flags::set_name;
use super::output::Output;
use crate::ops::inject::Manifests;
use crate::ops::simulate;
use crate::plumbing::failure::Failure;

/// Simulate a failure without a cluster: which hooks run where, when and why
///
/// The decisions come from the code of the controller and the webhook; pods, kubelets and the clock are simulated. No hook is executed: each takes
/// 0.5 s and succeeds, unless --fail or --hook-time says otherwise. Further assumptions are listed at the end of the output.
#[derive(Debug, clap::Args)]
#[command(after_help = "Exit codes: 0 nothing is left to do; 1 the simulation cannot run; 2 usage error; 3 something is
left: a failed hook, an action that waits or is in progress, or a pod that is not ready.

Examples:
  guardian simulate -f examples/redis --scenario crash --pod 1
  guardian simulate -f examples/redis --scenario crash --fail rejoin=2 --hook-time rejoin=20s
  guardian simulate -f set.yaml --policy policy.yaml --scenario drain --role primary=0
  guardian simulate -f set.yaml --policy policy.yaml --scenario rule:memory-pressure
  guardian simulate -f set.yaml --policy policy.yaml --scenario total-outage --position 0=\"a 17\" --position 2=\"a 19\"
  kubectl get configmap guardian-ledger-redis -o yaml > ledger.yaml; guardian simulate -f . --ledger ledger.yaml
  helm template redis ./chart | guardian simulate -f - --policy policy.yaml --scenario first-start")]
pub(super) struct Args {
    /// Name of the StatefulSet, if there are several among the manifests
    #[arg(value_parser = set_name)]
    set: Option<String>,
    #[command(flatten)]
    manifests: Files,
    /// Event to simulate. With `rule:NAME`, that rule's condition is true for a while
    #[arg(long, value_parser = Scenarios, required_unless_present = "ledger")]
    scenario: Option<Scenario>,
    /// Replay the events in this file with a StatefulSet's ledger, and compare the hooks that ran with those that this policy
    /// would run
    #[arg(long, value_name = "PATH", conflicts_with_all = ["scenario", "pods", "to", "positions", "fail", "hook_time", "times", "lasts"])]
    ledger: Option<PathBuf>,
    /// Affected pod, by ordinal or name; repeatable (default: the last pod; for `zone-outage`, the upper half of the pods; for
    /// `drain`, the pod with the role that `switchover` targets)
    #[arg(long = "pod", value_name = "N|POD")]
    pods: Vec<String>,
    /// Number of replicas at the start (default: that of the manifest)
    #[arg(long, value_name = "N")]
    replicas: Option<u32>,
    /// Number of replicas after `scale-out` or `scale-in` (default: one more, or one less)
    #[arg(long, value_name = "N")]
    to: Option<u32>,
    /// Pods with this role at the start; repeatable (default: the first pod has the role in `switchover`)
    #[arg(long = "role", value_name = "ROLE=N[,N]", value_parser = role)]
    roles: Vec<(String, Vec<u32>)>,
    /// What the `position` hook prints in a pod, such as `0="history-a 17"`; repeatable (default: the same in every pod)
    #[arg(long = "position", value_name = "N|POD=LINEAGE N", value_parser = position)]
    positions: Vec<(String, String)>,
    /// This hook or task fails the first N times (default: always)
    #[arg(long, value_name = "HOOK[=N]", value_parser = fails)]
    fail: Vec<(String, Fails)>,
    /// Duration of this hook or task
    #[arg(long, value_name = "HOOK=DURATION", value_parser = time)]
    hook_time: Vec<(String, Duration)>,
    /// Number of failures, for `crash`, `oom` and `liveness`
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_TIMES)))]
    times: Option<u32>,
    /// Time between two failures (default: 1m)
    #[arg(long, value_name = "DURATION", value_parser = lasts, requires = "times")]
    every: Option<Duration>,
    /// Time for which the value of a rule is beyond its threshold (default: 5m)
    #[arg(long, value_name = "DURATION", value_parser = lasts)]
    lasts: Option<Duration>,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

/// Exit code if something is left that needs a person.
const LEFT: u8 = 3;

pub(super) fn run(args: &Args) -> Result<u8, Failure> {
    let manifests = Manifests::read(&args.manifests.files, &args.manifests.policy)?;
    if let Some(path) = &args.ledger {
        let events = simulate::replay(&manifests, args.set.as_deref(), path, &args.options())?;
        args.output.print(|out| report::replayed(out, &events), || json!({"events": events}))?;
        return Ok(0);
    }
    let report = simulate::scenario(&manifests, args.set.as_deref(), &args.options())?;
    args.output.print(|out| report::text(out, &report), || report::document(&report))?;
    Ok(if report.is_quiet() { 0 } else { LEFT })
}

impl Args {
    fn options(&self) -> Options {
        Options {
            pods: self.pods.clone(),
            replicas: self.replicas,
            to: self.to,
            roles: self.roles.clone(),
            positions: self.positions.clone(),
            script: Script { fails: self.fail.iter().cloned().collect(), times: self.hook_time.iter().cloned().collect() },
            times: self.times,
            every: self.every,
            lasts: self.lasts,
            ..Options::new(self.scenario.clone().unwrap_or_default()) // clap requires it
        }
    }
}
