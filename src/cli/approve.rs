//! `guardian approve`, and how `guardian enable` handles existing policies.
//!
//! Nothing is approved here: the command sets an annotation as the caller, and the webhook checks whether the caller may approve the
//! policy. So no permission in the guardian's own namespace is needed, and the audit trail names the caller.

use std::io::{self, IsTerminal as _};
use std::time::Duration;

use guardian_core::names;
use guardian_core::policy::{self, Approvals, Policy, Program};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::confirm::ask;
use super::connection::Connection;
use super::table::{Output, Report};
use crate::ops::cluster::{Cluster, POLICY_WEBHOOK, call, dry};
use crate::ops::failure::Failure;
use crate::ops::now;

/// Time limit for the namespace's label to reach the API server, which takes about a second.
const WAIT: Duration = Duration::from_secs(10);
/// Interval between attempts.
const POLL: Duration = Duration::from_millis(200);
/// After this time a message says what the command is waiting for.
const PATIENCE: Duration = Duration::from_secs(1);
/// Maximum number of characters shown of a command.
const SHOWN: usize = 80;

/// Approve policies that were stored before their namespace was enabled
///
/// A policy is code that runs in pods, so you need permission to create pods/exec in its namespace, and to patch the ConfigMap. You approve the
/// policy as it is stored now; if it changes in the meantime, nothing is approved.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian approve -n shop
  guardian approve -n shop redis-policy --dry-run
  guardian approve -n shop -o json")]
pub(super) struct Args {
    /// Names of policies (default: all that are not approved)
    #[arg(value_name = "POLICY")]
    policies: Vec<String>,
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    namespace: Option<String>,
    /// Only check whether you may approve them
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    report: Report,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        let approver =
            Approver { namespace: cluster.namespace_or_default(args.namespace.as_deref()), cluster, dry_run: args.dry_run };
        let found = approver.find(&args.report.installation).await?;
        for name in &args.policies {
            if !found.iter().any(|found| found.name() == *name) {
                let (namespace, label) = (&approver.namespace, names::POLICY);
                let help = format!("`kubectl -n {namespace} get configmaps -l {label}=true` lists them");
                return Err(format!("there is no policy {name} in namespace {namespace}: {help}").into());
            }
        }
        let is_meant =
            |found: &&Found| if args.policies.is_empty() { found.waits } else { args.policies.contains(&found.name()) };
        let meant: Vec<&Found> = found.iter().filter(is_meant).collect();
        if !meant.is_empty() && !approver.is_judged().await? {
            return Err(approver.not_enabled());
        }
        let results = approver.approve_all(&meant).await;
        match args.report.output {
            Output::Table if results.is_empty() => {
                anstream::println!("no policies are waiting for approval in namespace {}", approver.namespace);
            }
            Output::Table => text(&approver, &results),
            Output::Json | Output::Yaml => {
                let document = document(&approver.namespace, args.dry_run, &results);
                args.report.output.document(&mut io::stdout().lock(), &document)?;
            }
        }
        denied(&results)
    })
}

/// Handles the policies that `enable` finds: shows each unapproved one, and approves it with `all`, or if the person at the terminal agrees.
/// First waits until the API server has noticed the namespace's label.
pub(super) async fn offer(
    cluster: Cluster,
    namespace: &str,
    installation: &str,
    all: bool,
    dry_run: bool,
) -> Result<(), Failure> {
    let approver = Approver { cluster, namespace: namespace.to_owned(), dry_run };
    let is_judged = !dry_run && approver.is_judged().await?;
    if !is_judged && !dry_run {
        say!(
            "guardian: the API server does not call the guardian's webhook for namespace {namespace}. Is the guardian \
             installed? Until then, StatefulSets are stored unguarded, and policies without approval"
        );
    }
    let (mut meant, mut left) = (Vec::new(), Vec::new());
    let found = approver.find(installation).await?;
    for policy in found.iter().filter(|found| found.waits) {
        anstream::print!("{}", policy.shown());
        if policy.policy.is_err() {
            continue;
        }
        let is_meant = is_judged
            && (all || (is_interactive() && ask(&format!("Approve policy {} in {}?", policy.name(), approver.cluster.name))?));
        if is_meant { meant.push(policy) } else { left.push(policy.name()) }
    }
    let results = approver.approve_all(&meant).await;
    text(&approver, &results);
    if !left.is_empty() {
        let names = left.join(" ");
        anstream::println!("not approved, so without effect: {names}\nto approve: guardian approve -n {namespace} {names}");
    }
    if all && !is_judged && !dry_run && !left.is_empty() {
        return Err(approver.not_enabled());
    }
    denied(&results)
}

/// Waits until the API server calls the guardian for the policies of a namespace that was just enabled.
pub(super) async fn until_judged(cluster: Cluster, namespace: &str) -> Result<(), Failure> {
    if (Approver { cluster, namespace: namespace.to_owned(), dry_run: false }).is_judged().await? {
        return Ok(());
    }
    Err(format!(
        "the API server does not call the guardian's webhook in {namespace}: `guardian check` says whether it is installed"
    )
    .into())
}

fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

/// A stored policy.
struct Found {
    map: ConfigMap,
    digest: String,
    policy: Result<Policy, String>,
    /// Whether it is unapproved, as far as the caller may know.
    waits: bool,
}

impl Found {
    fn new(map: ConfigMap, namespace: &str, approvals: Option<&Approvals>) -> Self {
        let data = map.data.clone().unwrap_or_default();
        let digest = policy::digest(&data);
        let policy = policy::parse(&map.name_any(), &data).map_err(|invalid| invalid.to_string());
        let waits = approvals.is_none_or(|approvals| !approvals.contains(namespace, &digest));
        Self { map, digest, policy, waits }
    }

    fn name(&self) -> String {
        self.map.name_any()
    }

    /// What it would run, for the person who decides.
    fn shown(&self) -> String {
        let name = self.name();
        match &self.policy {
            Err(invalid) => format!("policy {name} cannot be read: {invalid}\n"),
            Ok(policy) => {
                let lines = policy.programs().into_iter().map(|(path, program)| format!("  {path}: {}\n", shown(program)));
                format!("policy {name}, revision {}, runs in pods:\n{}", policy.revision, lines.collect::<String>())
            }
        }
    }
}

fn shown(program: &Program) -> String {
    match program {
        Program::Script { name, .. } => format!("script {name}"),
        Program::Command(argv) => {
            let text: String = format!("{argv:?}").chars().take(SHOWN + 1).collect();
            if text.chars().count() > SHOWN { text.chars().take(SHOWN).chain(['…']).collect() } else { text }
        }
    }
}

/// Approves the policies of a namespace.
struct Approver {
    cluster: Cluster,
    namespace: String,
    dry_run: bool,
}

type Approved<'f> = (&'f Found, Result<(), Failure>);

impl Approver {
    fn not_enabled(&self) -> Failure {
        let help = format!("install the guardian, and run `guardian enable {}`", self.namespace);
        format!("the API server does not call the guardian's webhook for policies in namespace {}: {help}", self.namespace).into()
    }

    fn maps(&self) -> Api<ConfigMap> {
        self.cluster.api(&self.namespace)
    }

    /// The policies of the namespace. If the caller may not read the approvals, all of them count as unapproved.
    async fn find(&self, installation: &str) -> Result<Vec<Found>, Failure> {
        let maps = self.cluster.policy_maps(&self.namespace).await?;
        let approvals = self.cluster.known_approvals(installation).await.ok();
        Ok(maps.into_iter().map(|map| Found::new(map, &self.namespace, approvals.as_ref())).collect())
    }

    /// Whether the API server calls the guardian for policies of this namespace. Tests it with an invalid policy, as a dry run. Waits for a
    /// while, because the label of a namespace takes effect only a moment after it was set.
    async fn is_judged(&self) -> Result<bool, Failure> {
        let probe = json!({
            "metadata": {"generateName": "guardian-probe-", "labels": {names::POLICY: "true"}},
            "data": {"about": "never stored: a dry run that the guardian's webhook must reject"},
        });
        let Ok(probe) = serde_json::from_value::<ConfigMap>(probe) else { return Ok(false) };
        let params = PostParams { dry_run: true, ..PostParams::default() };
        let (start, mut told) = (Instant::now(), false);
        while start.elapsed() < WAIT {
            match call(format!("test the webhook for policies in {}", self.namespace), self.maps().create(&params, &probe)).await
            {
                Ok(_) => {}
                // The API server calls the webhook, whether that rejects the policy or does not answer.
                Err(error) if error.to_string().contains(POLICY_WEBHOOK) => return Ok(true),
                Err(error) => return Err(error),
            }
            if start.elapsed() > PATIENCE && !std::mem::replace(&mut told, true) {
                say!("waiting for the API server to call the guardian's webhook for namespace {} …", self.namespace);
            }
            tokio::time::sleep(POLL).await;
        }
        Ok(false)
    }

    async fn approve_all<'f>(&self, policies: &[&'f Found]) -> Vec<Approved<'f>> {
        let mut results = Vec::new();
        for found in policies {
            results.push((*found, self.approve(found).await));
        }
        results
    }

    /// Lets the webhook check the caller as the author of the policy. The time makes the annotation's value new each time.
    async fn approve(&self, found: &Found) -> Result<(), Failure> {
        let patch = json!({"metadata": {
            "resourceVersion": found.map.metadata.resource_version,
            "annotations": {names::APPROVE: format!("{} {}", found.digest, now())},
        }});
        let params = PatchParams { dry_run: self.dry_run, ..PatchParams::default() };
        let name = found.name();
        call(format!("approve policy {name}"), self.maps().patch(&name, &params, &Patch::Merge(patch))).await.map(drop)
    }
}

fn text(approver: &Approver, results: &[Approved<'_>]) {
    let dry = dry(approver.dry_run);
    for (found, result) in results {
        match result {
            Ok(()) => {
                let revision = found.digest.get(..16).unwrap_or_default();
                anstream::println!("policy {} approved, revision {revision}{dry}", found.name());
            }
            Err(error) => say!("guardian: {error}"),
        }
    }
}

fn denied(results: &[Approved<'_>]) -> Result<(), Failure> {
    match results.iter().filter(|(_, result)| result.is_err()).count() {
        0 => Ok(()),
        denied => Err(format!("{denied} of the policies could not be approved").into()),
    }
}

fn document(namespace: &str, dry_run: bool, results: &[Approved<'_>]) -> Value {
    let one = |(found, result): &Approved<'_>| {
        let error = result.as_ref().err().map(ToString::to_string);
        json!({
            "namespace": namespace, "policy": found.name(), "digest": found.digest, "dryRun": dry_run,
            "approved": error.is_none(), "error": error,
        })
    };
    json!({"policies": results.iter().map(one).collect::<Vec<_>>()})
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    fn found(text: &str, approvals: Option<&Approvals>) -> Found {
        let data =
            [("policy.yaml", text), ("rejoin.sh", "#!/bin/sh\nsecret\n")].map(|(key, text)| (key.to_owned(), text.to_owned()));
        let mut map = ConfigMap { data: Some(data.into()), ..ConfigMap::default() };
        map.metadata.name = Some("redis".to_owned());
        Found::new(map, "shop", approvals)
    }

    const HEAD: &str = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n";

    #[test]
    fn whoever_decides_sees_what_would_run_by_name() {
        let argument = "x".repeat(100);
        let text = format!("{HEAD}hooks: {{rejoin: {{script: rejoin.sh}}, preStop: {{command: [save, {argument}]}}}}\n");
        let shown = found(&text, None).shown();
        let (first, rest) = shown.split_once('\n').unwrap();
        assert!(first.starts_with("policy redis, revision ") && first.ends_with(", runs in pods:"), "{first}");
        let command: String = format!("[\"save\", \"{argument}").chars().take(80).collect();
        assert_eq!(rest, format!("  hooks.rejoin: script rejoin.sh\n  hooks.preStop: {command}…\n"));
        assert!(found("nonsense", None).shown().starts_with("policy redis cannot be read: "));
    }

    #[test]
    fn the_keys_of_the_document_are_the_documented_ones() {
        let found = found(HEAD, None);
        let document = document("shop", false, &[(&found, Ok(()))]);
        let page = include_str!("../../docs/commands.md");
        let row = page.lines().find(|line| line.starts_with("| `approve` |")).unwrap();
        let documented: BTreeSet<&str> = row.split('`').skip(5).step_by(2).collect();
        let keys = document["policies"][0].as_object().unwrap().keys().map(String::as_str);
        assert_eq!(keys.collect::<BTreeSet<_>>(), documented);
    }

    #[test]
    fn without_the_approvals_every_policy_counts_as_unapproved() {
        let digest = found(HEAD, None).digest;
        let of = |namespace: &str| Approvals::read(&BTreeMap::from([(format!("{namespace}.{digest}"), String::new())]));
        let waits = [None, Some(of("bank")), Some(of("shop"))].map(|approvals| found(HEAD, approvals.as_ref()).waits);
        assert_eq!(waits, [true, true, false]);
    }
}
