//! Runs the commands that `status` advises for an update, as they are printed, in the state in which they are advised.

use std::time::Duration;

use guardian_e2e::page::root;
use guardian_e2e::{Failure, Namespace, Outcome, application, eventually, guardian, namespace, policy, shell_within};
use serde_json::json;

use crate::admission::policy_text;
use crate::backups::jobs::patiently;

const WITHIN: Duration = Duration::from_mins(8);

/// Waits until `status` advises a command with these words, and returns it.
pub(crate) async fn advised(ns: &Namespace, set: &str, words: &str) -> Outcome<String> {
    let look = async || {
        let status = guardian(&["status", "-n", &ns.name, set, "-o", "json"]).await?.stdout;
        let is_it =
            |text: &&str| ["guardian ", "kubectl "].iter().any(|program| text.starts_with(program)) && text.contains(words);
        status.split('`').find(is_it).map(str::to_owned).ok_or(Failure::Unexpected(status))
    };
    patiently(async || eventually(&format!("status advises `{words}`"), look).await).await
}

pub(crate) async fn follow_advice(ns: &Namespace, set: &str, words: &str) -> Outcome {
    run(&advised(ns, set, words).await?).await
}

async fn run(command: &str) -> Outcome {
    shell_within(&root(), command, WITHIN).await?.ok().map(drop)
}

/// The application runs its variable START first. It is ready as long as it has the file /tmp/up, if it has a probe.
async fn install(ns: &Namespace, replicas: u32, keys: &str, has_probe: bool) -> Outcome {
    let mut app = application("app", replicas);
    let container = &mut app["spec"]["template"]["spec"]["containers"][0];
    container["command"][2] = json!("eval \"$START\"; touch /tmp/up; trap 'exit 0' TERM; sleep 86400 & wait");
    if has_probe {
        container["readinessProbe"] =
            json!({"exec": {"command": ["test", "-e", "/tmp/up"]}, "periodSeconds": 2, "timeoutSeconds": 5});
    }
    ns.kubectl.apply_objects(&[policy("app", &policy_text("app", keys), &[]), app]).await?;
    ns.settled("app").await.map(drop)
}

async fn start_with(ns: &Namespace, script: &str) -> Outcome {
    ns.kubectl.run(&["set", "env", "statefulset/app", &format!("START={script}")]).await?.ok().map(drop)
}

async fn until_all_start_with(ns: &Namespace, script: &str) -> Outcome {
    patiently(async || ns.settled("app").await).await?;
    run(&format!("guardian update wait -n {} app", ns.name)).await?;
    assert_eq!(ns.kubectl.exec("app-0", &["sh", "-c", "printf %s \"$START\""]).await?, script);
    Ok(())
}

#[tokio::test]
async fn abort_takes_back_the_update_of_a_single_pod_and_a_second_one_changes_nothing() -> Outcome {
    namespace::enabled_within("advice-abort", WITHIN, async |ns| {
        install(ns, 1, "update: {strategy: guarded}", true).await?;
        start_with(ns, "echo unknown format; exit 1").await?;
        let abort = advised(ns, "app", "update abort").await?;
        crate::data::until_status(ns, "app", "unknown format").await?;
        run(&abort).await?;
        assert!(run(&abort).await.is_err());
        until_all_start_with(ns, "").await
    })
    .await
}

#[tokio::test]
async fn a_failed_hook_is_followed_by_abort_or_resume() -> Outcome {
    namespace::enabled_within("advice-hook", WITHIN, async |ns| {
        install(ns, 1, "update: {strategy: guarded}\nhooks: {afterUpdate: {command: [sh, -c, '[ -z \"$START\" ]']}, beforeUpdate: {command: [test, -e, /data/go]}}", false).await?;
        start_with(ns, "true").await?;
        let resume = advised(ns, "app", "update resume").await?;
        let before = ns.ready("app-0").await?;
        ns.kubectl.exec("app-0", &["touch", "/data/go"]).await?;
        run(&resume).await?;
        ns.replaced(&before).await?;
        follow_advice(ns, "app", "update abort").await?;
        until_all_start_with(ns, "").await
    })
    .await
}

#[tokio::test]
async fn an_update_goes_on_after_a_pause_an_approval_and_the_deletion_of_a_pod_that_is_not_ready() -> Outcome {
    namespace::enabled_within("advice-waits", WITHIN, async |ns| {
        install(ns, 2, "update: {strategy: guarded, approval: true}", true).await?;
        run(&format!("guardian update pause -n {} app", ns.name)).await?;
        start_with(ns, "true").await?;
        follow_advice(ns, "app", "update resume").await?;
        let approve = advised(ns, "app", "update approve").await?;
        ns.kubectl.exec("app-0", &["rm", "/tmp/up"]).await?;
        ns.kubectl.run(&["wait", "pod/app-0", "--for=condition=Ready=false"]).await?.ok()?;
        run(&approve).await?;
        follow_advice(ns, "app", "delete pod").await?;
        until_all_start_with(ns, "true").await
    })
    .await
}

#[tokio::test]
async fn the_other_pods_get_a_change_although_the_first_one_is_not_back() -> Outcome {
    namespace::enabled_within("advice-forwards", WITHIN, async |ns| {
        install(ns, 3, "update: {strategy: guarded}", true).await?;
        let before = [ns.ready("app-0").await?, ns.ready("app-1").await?];
        start_with(ns, "hostname | grep -v app-2 || exit 1").await?;
        run(&advised(ns, "app", "--recreate").await?.replace("--recreate", "--first app-0")).await?;
        ns.replaced(&before[0]).await?;
        follow_advice(ns, "app", "--recreate").await?;
        ns.replaced(&before[1]).await.map(drop)
    })
    .await
}
