//! Policies that their users have written, for programs that the guardian does not know.

use std::time::Duration;

use guardian_e2e::{Namespace, Outcome, application, eventually, namespace, policy};
use serde_json::{Value, json};

use crate::admission::policy_text;
use crate::backups::jobs::patiently;
use crate::data::until_status;
use crate::reader::Reader;
use crate::traffic::sends_to;

#[tokio::test]
async fn one_page_is_enough_for_consul() -> Outcome {
    namespace::not_enabled_within("own-consul", Duration::from_mins(20), async |ns| {
        let reader = Reader::new(ns)?;
        reader.follow("guide/write-a-policy.md").await?;
        prints(
            &reader,
            "kubectl -n shop set image statefulset consul consul=consul:1.12.0",
            "error: ... at most two releases ...",
        )
        .await?;
        reader.run("kubectl -n shop get service consul-clients -o jsonpath='{.spec.selector}' | grep serving").await?;
        for replicas in [5, 3] {
            reader.run(&format!("kubectl -n shop scale statefulset consul --replicas {replicas}")).await?;
            let voters = "kubectl -n shop exec consul-0 -c consul -- consul operator raft list-peers | grep -c ' true '";
            patiently(async || {
                eventually("Consul has these voters", async || prints(&reader, voters, &replicas.to_string()).await).await
            })
            .await?;
        }
        let history = "guardian history -n shop consul | grep 'afterLeave .* Succeeded' | grep consul-3";
        eventually("the last member is forgotten", async || reader.run(history).await).await
    })
    .await
}

async fn prints(reader: &Reader<'_>, command: &str, lines: &str) -> Outcome {
    reader.follow_text(&format!("```console\n$ {command}\n{lines}\n```")).await
}

fn app_policy(keys: &str, scripts: &[(&str, &str)]) -> Value {
    policy("app", &policy_text("app", keys), scripts)
}

async fn with_unguarded_app(ns: &Namespace, replicas: u32) -> Outcome<Reader<'_>> {
    ns.kubectl.apply_objects(&[application("app", replicas)]).await?;
    ns.settled("app").await?;
    Reader::new(ns)
}

#[tokio::test]
async fn check_and_run_try_a_file_in_pods_that_are_not_guarded() -> Outcome {
    let keys = "\
role: {command: [echo, the only one]}
inspect: {command: [sh, -c, 'exit 3']}
metrics: [{name: app_jobs, type: gauge, help: Jobs, command: [echo, 5 jobs]}, {name: app_up, type: gauge, help: Up, command: [echo, '1']}]
hooks: {rejoin: {script: broken.sh}, leave: {script: bash.sh}}
tasks: {mark: {script: mark.sh}}";
    let scripts = [
        ("broken.sh", "#!/bin/sh\nif true; then\n"),
        ("bash.sh", "#!/bin/bash\n"),
        ("mark.sh", "#!/bin/sh -e\ntouch /data/mark; (exit 7); exit 0\n"),
    ];
    namespace::not_enabled("own-check", async |ns| {
        let reader = with_unguarded_app(ns, 2).await?;
        prints(&reader, "guardian guard -n shop app --restart --dry-run", "Warning: this restart can only wait ...").await?;
        reader.save("policy.yaml", &app_policy(keys, &scripts).to_string())?;
        let failed = "{ guardian check -n shop app -f policy.yaml -o json || true; } | jq -r '.checks[] | .state + \" \" + .subject + \" \" + .message'";
        let expected = "failed ... printed 3 ...\nfailed bash.sh ... no /bin/bash\nfailed broken.sh ... syntax ...\nok mark.sh, inspect ...\n\
                        failed ... inspect: ... 3\nfailed ... metrics.app_jobs: ...\nok ... metrics.app_up: ...";
        prints(&reader, failed, expected).await?;
        ns.kubectl.exec("app-0", &["test", "!", "-e", "/data/mark"]).await?;
        prints(&reader, "guardian run -n shop app mark --pod app-1 -f policy.yaml || echo $?", "7").await?;
        ns.kubectl.exec("app-1", &["test", "-e", "/data/mark"]).await?;
        prints(&reader, "guardian run -n shop app metrics.app_jobs -f policy.yaml || echo $?", "5 jobs\n1\n... is invalid: ...").await
    })
    .await
}

#[tokio::test]
async fn a_broken_metric_is_named_with_its_rule_and_a_script_is_tried_before_it_is_live() -> Outcome {
    let keys = |value: &str| {
        format!(
            "metrics: [{{name: app_jobs, type: gauge, help: Jobs, every: 5s, command: [sh, -c, 'echo {value}']}}]\n\
             rules: [{{name: behind, when: {{metric: app_jobs, above: 0}}, do: [shed]}}]\ntraffic: {{services: [clients]}}\n\
             tasks: {{say: {{command: [sh, -c, 'echo {value}']}}}}"
        )
    };
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "clients"}, "spec": {"selector": {"app": "app"}, "ports": [{"port": 80}]}});
    namespace::enabled_within("own-metric", Duration::from_mins(5), async |ns| {
        ns.kubectl.apply_objects(&[app_policy(&keys("5 jobs"), &[]), service, application("app", 2)]).await?;
        ns.settled("app").await?;
        let problems = until_status(ns, "app", "app-0, app-1: The command metrics.app_jobs").await?;
        assert!(problems.contains("the rule behind cannot act"), "{problems}");

        let reader = Reader::new(ns)?;
        reader.save("policy.yaml", &app_policy(&keys("$GUARDIAN_ORDINAL"), &[]).to_string())?;
        prints(&reader, "guardian run -n shop app say --pod app-1 -f policy.yaml", "1").await?;
        prints(&reader, "guardian run -n shop app say --pod app-1", "5 jobs").await?;
        reader.run("kubectl -n shop apply -f policy.yaml").await?;
        sends_to(ns, &["app-0"]).await?;
        ns.until_ledger("app", "no check fails", |ledger| {
            ledger.state.inspection.failing.is_empty().then_some(()).ok_or_else(String::new)
        })
        .await
        .map(drop)
    })
    .await
}
