//! `guardian scan` and `guardian guard` with a release that is running, and not guarded.

use std::path::Path;
use std::time::Duration;

use guardian_e2e::{
    Done, Failure, Namespace, Outcome, application, eventually, guardian, guardian_started, is_guarded, namespace, policy,
    shell_within,
};
use serde_json::{Value, json};

use crate::admission::policy_text;
use crate::data::until_status;
use crate::groups::{redis, replaced_in_order, until_redis};

const WITHIN: Duration = Duration::from_mins(10);
const RELEASE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../engines/postgres-basic/tests/charts/primary-and-read-set.yaml");

async fn apply(ns: &Namespace) -> Outcome {
    ns.kubectl.run(&["apply", "--server-side", "-f", RELEASE]).await?.ok().map(drop)
}

async fn sql(ns: &Namespace, statement: &str) -> Outcome<String> {
    let line = format!(r#"PGPASSWORD=$(cat /secrets/postgres-password) psql -XAt -h /tmp -U postgres -c "{statement}""#);
    eventually(statement, async || ns.kubectl.exec("db-primary-0", &["sh", "-c", &line]).await).await
}

/// What a scan says about one StatefulSet.
async fn scanned(ns: &Namespace, set: &str) -> Outcome<Value> {
    let report = guardian(&["scan", "-n", &ns.name, "--exec", "--fail-on=never", "-o", "json"]).await?.json()?;
    let found = report["databases"].as_array().into_iter().flatten().find(|database| database["set"] == set);
    found.cloned().ok_or_else(|| Failure::Unexpected(report.to_string()))
}

#[tokio::test]
async fn a_release_is_scanned_and_then_guarded_by_a_command_that_is_killed_and_repeated() -> Outcome {
    namespace::not_enabled_within("first-steps", WITHIN, async |ns| {
        apply(ns).await?;
        let old = [ns.ready("db-read-1").await?, ns.ready("db-read-0").await?, ns.ready("db-primary-0").await?];
        sql(ns, "create table orders as select generate_series(1, 1000)").await?;
        sql(ns, "alter system set synchronous_commit = off").await?;
        sql(ns, "select pg_reload_conf()").await?;
        let primary = scanned(ns, "db-primary").await?;
        let risks = primary["risks"].to_string();
        assert_eq!(primary["roles"], json!({"db-primary-0": "primary"}));
        assert!(risks.contains("no-backup-found") && risks.contains("Turn on synchronous_commit"), "{risks}");
        assert!(scanned(ns, "db-read").await?["risks"].to_string().contains("update-does-not-wait"));

        for (standbys, pauses) in [("2 (*)", true), ("*", false), ("another", true), ("", false)] {
            sql(ns, &format!("alter system set synchronous_standby_names = '{standbys}'")).await?;
            sql(ns, "alter system reset synchronous_commit").await?;
            sql(ns, "select pg_reload_conf()").await?;
            let plan = run(ns, "guard -n NS db-primary --restart --dry-run").await?.ok()?.stdout;
            assert_eq!(
                [plan.contains("also pause"), plan.contains("until they reconnect")],
                [pauses, !standbys.is_empty()],
                "{plan}"
            );
        }

        // Dropping the process kills it.
        let first = guardian_started(&["guard", "--restart", "--yes", "-n", &ns.name, "db-primary"])?;
        until_template_is_written(ns, "db-read").await?;
        ns.replaced(&old[0]).await?;
        drop(first);
        shell_within(Path::new("."), &format!("guardian guard --restart --yes -n {} db-read", ns.name), WITHIN).await?.ok()?;
        replaced_in_order(ns, &old).await?;
        until_status(ns, "db-read", "").await?;
        assert_eq!(sql(ns, "select count(*) from orders").await?.trim(), "1000");
        assert!(!scanned(ns, "db-read").await?["risks"].to_string().contains("update-does-not-wait"));

        let before = ns.kubectl.get("statefulset", "db-read").await?;
        apply(ns).await?;
        assert_eq!(ns.kubectl.get("statefulset", "db-read").await?["spec"], before["spec"]);
        assert!(is_guarded(&ns.kubectl.get("statefulset", "db-primary").await?));
        Ok(())
    })
    .await
}

/// Before it changes the template, `guard` checks each pod, and tries the images on each node.
async fn until_template_is_written(ns: &Namespace, set: &str) -> Outcome {
    let annotation = r"{.spec.template.metadata.annotations.stateful-guardian\.io/injected}";
    let wait = format!("kubectl -n {} wait --timeout=5m --for='jsonpath={annotation}' statefulset/{set}", ns.name);
    shell_within(Path::new("."), &wait, WITHIN).await?.ok().map(drop)
}

/// Runs a command of the guardian, in which `NS` stands for the namespace.
async fn run(ns: &Namespace, command: &str) -> Outcome<Done> {
    shell_within(Path::new("."), &format!("guardian {}", command.replace("NS", &ns.name)), WITHIN).await
}

#[tokio::test]
async fn no_restart_empties_a_database_unless_that_is_accepted() -> Outcome {
    namespace::not_enabled_within("first-loss", WITHIN, async |ns| {
        let scratch = json!({"name": "data", "emptyDir": {}});
        let sets = [
            redis("queue", 1, "secret", &["--appendonly", "yes"], &scratch),
            redis("unsaved", 1, "secret", &[], &Value::Null),
            redis("main", 1, "secret", &["--appendonly", "yes"], &Value::Null),
            redis("copy", 1, "secret", &["--replicaof", "main-0.main", "6379"], &scratch),
        ];
        ns.kubectl.apply_objects(&sets.concat()).await?;
        // Only the running server shows this.
        until_redis(ns, "unsaved-0", "config set save ''", "OK").await?;
        for set in ["queue", "unsaved", "main"] {
            until_redis(ns, &format!("{set}-0"), "set job kept", "OK").await?;
        }
        until_redis(ns, "copy-0", "get job", "kept").await?;
        for set in ["queue", "unsaved"] {
            let said = run(ns, &format!("guard -n NS {set} --restart --yes")).await?.stderr;
            assert!(said.contains(&format!("a restart empties StatefulSet {set}")), "{said}");
            until_redis(ns, &format!("{set}-0"), "get job", "kept").await?;
        }
        run(ns, "guard -n NS main --restart --yes").await?.ok()?;
        until_redis(ns, "copy-0", "get job", "kept").await?;

        run(ns, "guard -n NS queue --restart --yes --accept-data-loss").await?.ok()?;
        let said = run(ns, "disable NS --eject --yes").await?.stderr;
        assert!(said.contains("a restart empties StatefulSet queue") && !said.contains("StatefulSet copy"), "{said}");
        run(ns, "disable NS --eject --yes --accept-data-loss").await?.ok().map(drop)
    })
    .await
}

#[tokio::test]
async fn a_database_without_a_pvc_passes_the_checks_of_a_repeated_guard() -> Outcome {
    namespace::not_enabled_within("first-again", WITHIN, async |ns| {
        let example = include_str!("../../../examples/postgres-basic/statefulset.yaml");
        let (without_claims, _) = example.split_once("  volumeClaimTemplates:").unwrap_or_default();
        let manifests = format!("{without_claims}      volumes: [{{name: data, emptyDir: {{}}}}]\n");
        ns.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
        ns.ready("postgres-0").await?;
        run(ns, "guard -n NS postgres --restart --yes --accept-data-loss").await?.ok()?;
        run(ns, "guard -n NS postgres").await?.ok().map(drop)
    })
    .await
}

#[tokio::test]
async fn the_plan_names_the_longer_pause_of_a_primary_that_needs_its_replica() -> Outcome {
    namespace::not_enabled_within("first-pause", WITHIN, async |ns| {
        let primary = redis("main", 1, "secret", &["--appendonly", "yes"], &Value::Null);
        ns.kubectl
            .apply_objects(&[primary, redis("copy", 1, "secret", &["--replicaof", "main-0.main", "6379"], &Value::Null)].concat())
            .await?;
        until_redis(ns, "main-0", "set job kept", "OK").await?;
        until_redis(ns, "copy-0", "get job", "kept").await?;
        for needed in [0, 1] {
            until_redis(ns, "main-0", &format!("config set min-replicas-to-write {needed}"), "OK").await?;
            let plan = run(ns, "guard -n NS main --restart --dry-run").await?.ok()?.stdout;
            assert_eq!(plan.contains("also pause while each replica restarts"), needed == 1, "{plan}");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn eject_leaves_no_partition_of_an_interrupted_guard() -> Outcome {
    namespace::enabled_within("first-eject", WITHIN, async |ns| {
        ns.kubectl.apply_objects(&redis("db", 3, "secret", &["--appendonly", "yes"], &Value::Null)).await?;
        let old = [ns.ready("db-0").await?, ns.ready("db-2").await?];
        let text = policy_text("db", "from: redis-basic\ninject: {inPlace: false}");
        ns.kubectl.apply_objects(&[policy("db", &text, &[])]).await?;
        let first = guardian_started(&["guard", "--restart", "--yes", "-n", &ns.name, "db"])?;
        until_template_is_written(ns, "db").await?;
        ns.replaced(&old[1]).await?;
        drop(first);
        run(ns, "disable NS --eject --yes").await?.ok()?;
        let set = ns.kubectl.get("statefulset", "db").await?;
        assert_eq!(set["spec"]["updateStrategy"]["rollingUpdate"]["partition"], 0);
        assert!(!set.to_string().contains(guardian_objects::names::FIRST_RESTART), "{set}");
        ns.replaced(&old[0]).await.map(drop)
    })
    .await
}

#[tokio::test]
async fn guard_says_which_answer_the_controller_waits_for() -> Outcome {
    namespace::enabled("guard-asks", async |ns| {
        ns.kubectl.apply_objects(&[application("app", 1)]).await?;
        ns.settled("app").await?;
        ns.kubectl.apply_objects(&[policy("app", &policy_text("app", "hooks: {join: {command: ['true']}}"), &[])]).await?;
        // `guard` ends only if the user runs the command that it prints.
        let adopt = format!("guardian adopt -n {} app --bootstrapped", ns.name);
        let user = format!("grep --line-buffered -F '{adopt}' | while read -r _; do {adopt} --yes; done");
        let line = format!("guardian guard --restart --yes -n {} app 2>&1 | {user}", ns.name);
        let printed = shell_within(Path::new("."), &line, WITHIN).await?.ok()?.stdout;
        assert!(printed.contains("the data of an existing cluster"), "{printed}");
        Ok(())
    })
    .await
}

/// Guards an application whose preflight fails this many times after the restart, as that of a replica does until it has reconnected.
async fn guard_with_failing_checks(ns: &Namespace, failures: u32) -> Outcome<Done> {
    ns.kubectl.apply_objects(&[application("app", 1)]).await?;
    ns.settled("app").await?;
    let script = format!(
        "#!/bin/sh\nif [ -d /guardian ] && echo >> /guardian/checks && [ $(wc -l < /guardian/checks) -le {failures} ]\n\
         then echo 'error: No primary.'; else echo 'ok: Connected.'; fi\n"
    );
    let text = policy_text("app", "hooks: {preStop: {command: ['true']}}\ntasks: {preflight: {script: check.sh}}");
    ns.kubectl.apply_objects(&[policy("app", &text, &[("check.sh", &script)])]).await?;
    run(ns, "guard -n NS app --restart --yes").await
}

#[tokio::test]
async fn guard_waits_until_the_checks_pass_again() -> Outcome {
    namespace::enabled("guard-waits", async |ns| {
        let Done { stdout, stderr, .. } = guard_with_failing_checks(ns, 3).await?.ok()?;
        assert!(stdout.contains("pass again: preflight app-0"), "{stdout}{stderr}");
        run(ns, "check -n NS app").await?.ok().map(drop)
    })
    .await
}

#[tokio::test]
async fn guard_fails_for_a_check_that_fails_since_the_restart() -> Outcome {
    namespace::enabled_within("guard-warns", WITHIN, async |ns| {
        let Done { code, stdout, stderr, .. } = guard_with_failing_checks(ns, 1000).await?;
        assert_eq!(code, Some(1));
        assert!(stdout.contains("No primary.") && stderr.contains("has not worked since their restart"), "{stdout}{stderr}");
        let again = run(ns, "guard -n NS app --yes").await?;
        assert!(again.code == Some(1) && again.stdout.contains("No primary."), "{again:?}");
        Ok(())
    })
    .await
}
