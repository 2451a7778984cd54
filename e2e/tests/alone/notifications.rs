//! The controller posts problems to a receiver of this test, with TLS and a private authority.

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::time::Duration;

use futures::FutureExt as _;
use guardian_e2e::page::{read, root, typed};
use guardian_e2e::{
    Failure, Kubectl, Namespace, Outcome, eventually, expandable, guardian, installation, namespace, policy, shell, shell_within,
};
use serde_json::json;

use crate::jobs::patiently;
use crate::{ALONE, expect, policy_text};

pub(crate) mod receiver;
use receiver::Receiver;

const DEPLOYMENT: &str = "deployment/guardian-controller";
const WEBHOOK: &str = "deployment/guardian-webhook";

fn of_guardian() -> Kubectl {
    Kubectl { namespace: installation() }
}

async fn until_rolled_out() -> Outcome {
    eventually("the controllers run", async || of_guardian().run(&["rollout", "status", DEPLOYMENT, "--timeout=20s"]).await?.ok())
        .await
        .map(drop)
}

async fn scale_webhook(replicas: &str) -> Outcome {
    of_guardian().run(&["scale", WEBHOOK, "--replicas", replicas]).await?.ok()?;
    of_guardian().run(&["rollout", "status", WEBHOOK, "--timeout=100s"]).await?.ok().map(drop)
}

/// Waits until `guardian check` and the leader's metric say that no message arrives.
async fn until_delivery_is_reported() -> Outcome {
    let is_reported = async || {
        let printed = guardian(&["check"]).await?.stdout;
        expect(printed.contains("the heartbeat has stopped") && printed.contains("503"), &printed)
    };
    patiently(async || eventually("the failing delivery is reported", is_reported).await).await?;
    let leader = of_guardian().get("lease", "guardian-controller").await?["spec"]["holderIdentity"].take();
    let path = format!("/api/v1/namespaces/{}/pods/{}:8080/proxy/metrics", installation(), leader.as_str().unwrap_or_default());
    eventually("the metric says so", async || {
        let metrics = of_guardian().run(&["get", "--raw", &path]).await?.ok()?.stdout;
        expect(metrics.contains("guardian_notifications_failing 1"), &metrics)
    })
    .await
}

/// A refused message is repeated every 30 s, so three repetitions take longer than the minute between two heartbeats.
async fn expect_no_heartbeat(receiver: &Receiver) -> Outcome {
    let count = |request: &str| receiver.log().matches(request).count();
    let heartbeats = count("GET /token/beat");
    let refusals = count("503 POST /token ");
    let is_repeated = async || expect(count("503 POST /token ") >= refusals + 3, &receiver.log());
    patiently(async || eventually("the message is repeated", is_repeated).await).await?;
    assert_eq!(count("GET /token/beat"), heartbeats, "{}", receiver.log());
    Ok(())
}

pub(crate) async fn turn_off() -> Outcome {
    scale_webhook("2").await?;
    of_guardian().run(&["delete", "--ignore-not-found", "secret/notify"]).await?.ok()?;
    change_leader().await?;
    of_guardian().run(&["delete", "--ignore-not-found", "lease/guardian-notifications"]).await?.ok().map(drop)
}

async fn change_leader() -> Outcome {
    of_guardian().run(&["delete", "pods", "-l", "app.kubernetes.io/name=guardian-controller"]).await?.ok()?;
    until_rolled_out().await
}

async fn story(ns: &Namespace) -> Outcome {
    let receiver = Receiver::start().await?;
    let until_it_has = async |words: &str| {
        patiently(async || eventually(words, async || expect(receiver.log().contains(words), &receiver.log())).await).await
    };
    ns.kubectl.apply_objects(&[policy("app", &policy_text(""), &[]), expandable("app", 1)]).await?;
    let [create_secret, check] = typed(&read("docs/notifications.md")?)
        .try_into()
        .map_err(|all| Failure::Unexpected(format!("the page has other commands: {all:?}")))?;
    ns.settled("app").await?;
    ns.kubectl.exec("app-0", &["dd", "if=/dev/zero", "of=/data/filler", "bs=1024", "count=9300"]).await?;
    // The running controller notices a new Secret, and says what is wrong with it.
    shell(&root(), &create_secret.replace("--from-file=url=webhook-url.txt", "--from-literal=URL=misspelt")).await?.ok()?;
    let misspelt = shell_within(&root(), &check, Duration::from_mins(3)).await?;
    assert!(misspelt.code == Some(1) && misspelt.stderr.contains("is missing"), "{misspelt:?}");
    of_guardian().run(&["delete", "secret/notify"]).await?.ok()?;

    let url = format!("https://{}/token", receiver.address);
    shell(&root(), &create_secret.replace("webhook-url.txt", &format!("<(echo {url})"))).await?.ok()?;
    let own_address = format!("url.{}", ns.name);
    let keys =
        json!({"heartbeat-url": format!("{url}/beat"), "ca.crt": receiver.certificate, own_address: format!("{url}/team")});
    let further = json!({"stringData": keys});
    of_guardian().run(&["patch", "secret/notify", "-p", &further.to_string()]).await?.ok()?;
    change_leader().await?;
    until_it_has("503 POST /token").await?;
    scale_webhook("0").await?;
    until_delivery_is_reported().await?;
    expect_no_heartbeat(&receiver).await?;
    receiver.come_up();
    let webhook = format!("`{}/guardian-webhook/webhook-unreachable`", installation());
    until_it_has(&format!("Problem {webhook}")).await?;
    scale_webhook("2").await?;
    until_it_has("200 GET /token/beat").await?;
    let id = format!("`{}/app/volume-filling`", ns.name);
    until_it_has(&format!("Problem {id}")).await?;
    shell(&root(), &check).await?.ok()?;
    assert!(receiver.log().contains("This is a test message"));
    let logs = of_guardian().run(&["logs", "-l", "app.kubernetes.io/name=guardian-controller", "--tail=-1"]).await?.ok()?.stdout;
    assert!(logs.contains("503") && !logs.contains("/token") && !logs.contains(&receiver.address.to_string()), "{logs}");

    change_leader().await?;
    ns.kubectl.exec("app-0", &["rm", "/data/filler"]).await?;
    until_it_has(&format!("Resolved {id}")).await?;
    until_it_has(&format!("Resolved {webhook}")).await?;
    assert_eq!(receiver.log().matches(&format!("Problem {id}")).count(), 1, "{}", receiver.log());
    for request in receiver.log().split("200 POST ") {
        let other_problem = if request.starts_with("/token/team ") { &webhook } else { &id };
        assert!(!request.contains(other_problem), "a message has gone to the wrong address: {request}");
    }
    Ok(())
}

#[tokio::test]
async fn alone_a_problem_and_its_end_arrive_once_although_the_receiver_was_down_and_the_leader_changes() -> Outcome {
    let _alone = ALONE.lock().await;
    let run = namespace::enabled_within("notified", Duration::from_mins(15), story);
    let ended = AssertUnwindSafe(Box::pin(run)).catch_unwind().await;
    let restored = turn_off().await;
    ended.unwrap_or_else(|panic| resume_unwind(panic)).and(restored)
}
