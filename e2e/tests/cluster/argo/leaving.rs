//! A database in Git leaves the guardian as the manual says, while its policy stays in Git.

use guardian_e2e::{Outcome, application, is_guarded, namespace, policy};
use guardian_objects::names;
use serde_json::json;

use super::application::{Application, Apply};
use crate::admission::policy_text;

#[tokio::test]
async fn a_database_stays_unguarded_through_later_commits() -> Outcome {
    namespace::enabled("argo-leaving", async |ns| {
        Application::run(ns, Apply::ServerSide, async |app| {
            let mut set = application("app", 2);
            let own_policy = policy("app", &policy_text("app", "hooks: {preStop: {command: [sync]}}"), &[]);
            app.write("policy.json", &own_policy.to_string())?;
            app.write("set.json", &set.to_string())?;
            app.sync().await?;
            ns.settled("app").await?;
            app.guardian("guard --restart --yes", "app").await?.ok()?;

            set["metadata"]["annotations"] = json!({names::INJECT: "false"});
            app.write("set.json", &set.to_string())?;
            app.sync().await?;
            app.guardian("unguard --yes", "app").await?.ok()?;
            set["spec"]["template"]["metadata"]["annotations"] = json!({"note": "a later commit"});
            app.write("set.json", &set.to_string())?;
            app.sync().await?;
            ns.settled("app").await?;
            assert!(!is_guarded(&ns.kubectl.get("statefulset", "app").await?));
            Ok(())
        })
        .await
    })
    .await
}
