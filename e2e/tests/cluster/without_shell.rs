//! A direct command in an image that has no shell to report its end.

use std::path::Path;

use guardian_e2e::{Outcome, application, namespace, policy, shell};
use serde_json::json;

use crate::admission::policy_text;

#[tokio::test]
async fn only_a_result_without_the_runner_is_called_unconfirmed() -> Outcome {
    namespace::enabled("without-shell", async |ns| {
        let guarding = policy_text("guarded", "hooks: {preStop: {command: [/pause, -v]}}");
        ns.kubectl.apply_objects(&[policy("guarding", &guarding, &[])]).await?;
        for (name, is_unconfirmed) in [("bare", true), ("guarded", false)] {
            let mut set = application(name, 1);
            let container = &mut set["spec"]["template"]["spec"]["containers"][0];
            container["image"] = json!("pause:3.10");
            container["command"] = json!(["/pause"]);
            ns.kubectl.apply_objects(&[set]).await?;
            ns.ready(&format!("{name}-0")).await?;
            let tried = policy("tried", &policy_text(name, "identity: {command: [/pause, -v]}"), &[]);
            let line = format!("guardian run -n {} {name} identity -f - <<'END'\n{tried}\nEND", ns.name);
            let done = shell(Path::new("."), &line).await?;
            assert!(done.stdout.contains("3.10") && done.stderr.contains("unconfirmed") == is_unconfirmed, "{done:?}");
        }
        Ok(())
    })
    .await
}
