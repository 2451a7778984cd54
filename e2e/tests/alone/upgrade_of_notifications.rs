//! The output of `guardian install` without any flag for notifications leaves them on.

use guardian_e2e::{Kubectl, Outcome, eventually, guardian, installation};
use serde_json::json;

use crate::jobs::patiently;
use crate::notifications::receiver::Receiver;
use crate::notifications::turn_off;
use crate::upgrade::Version;
use crate::{ALONE, expect};

async fn install_with_its_command(version: &Version, flags: &[&str]) -> Outcome {
    let manifests = version.run(&[&["install", "--image", &version.image], flags].concat()).await?;
    Kubectl { namespace: installation() }.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
    version.until_it_leads().await
}

#[tokio::test]
async fn alone_an_upgrade_keeps_notifications_on() -> Outcome {
    let _alone = ALONE.lock().await;
    let receiver = Receiver::start().await?;
    receiver.come_up();
    let keys = json!({"url": format!("https://{}/token", receiver.address), "ca.crt": receiver.certificate});
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "notify"}, "stringData": keys});
    let upgraded = async {
        Kubectl { namespace: installation() }.apply_objects(&[secret]).await?;
        install_with_its_command(&Version::released()?, &["--notify-secret", "notify"]).await?;
        install_with_its_command(&Version::present(), &[]).await?;
        patiently(async || eventually("the test is sent", async || guardian(&["check", "--notify"]).await?.ok()).await).await?;
        expect(receiver.log().contains("This is a test message"), &receiver.log())
    };
    let upgraded = Box::pin(upgraded).await;
    upgraded.and(Version::present().install().await).and(turn_off().await)
}
