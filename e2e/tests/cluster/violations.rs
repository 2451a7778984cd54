//! The harness itself: harm that a test did not ask for ends it, also while the test waits for something else.

use futures::future::pending;
use guardian_e2e::{Failure, Outcome, Violation, application, namespace};
use guardian_objects::names;

/// Starts two pods, runs a kubectl command, and then waits for ever.
async fn violation_after(command: &[&str]) -> Outcome<Violation> {
    let ended = namespace::not_enabled("violation", async |ns| {
        ns.kubectl.apply_objects(&[application("app", 2)]).await?;
        ns.settled("app").await?;
        ns.kubectl.run(command).await?.ok()?;
        pending().await
    });
    match ended.await {
        Err(Failure::Violation(violation)) => Ok(violation),
        Err(other) => Err(other),
        Ok(()) => Err(Failure::Unexpected("the test has passed".to_owned())),
    }
}

#[tokio::test]
async fn a_deleted_volume_ends_a_test() -> Outcome {
    let violation = violation_after(&["delete", "persistentvolumeclaim", "data-app-1", "--wait=false"]).await?;
    assert_eq!(violation, Violation::DeletedVolume("data-app-1".to_owned()));
    Ok(())
}

#[tokio::test]
async fn two_primaries_end_a_test() -> Outcome {
    let violation = violation_after(&["label", "pods", "--all", &format!("{}=primary", names::ROLE)]).await?;
    assert_eq!(violation, Violation::TwoPrimaries(vec!["app-0".to_owned(), "app-1".to_owned()]));
    Ok(())
}
