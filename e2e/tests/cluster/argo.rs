//! The guardian under a real Argo CD with automated sync, selfHeal and prune. `e2e/argo/run.sh` starts it.

mod application;
mod backups;
mod declared;
mod exchanges;
mod first_commit;
mod leaving;
mod protection;
mod updates;

/// Defines the tests that run a story with client-side and with server-side apply.
macro_rules! with_both_kinds_of_apply {
    ($story:ident) => {
        mod $story {
            use crate::argo::application::Apply;

            #[tokio::test]
            async fn client_side() -> guardian_e2e::Outcome {
                Box::pin(super::$story(Apply::ClientSide)).await
            }

            #[tokio::test]
            async fn server_side() -> guardian_e2e::Outcome {
                Box::pin(super::$story(Apply::ServerSide)).await
            }
        }
    };
}
use with_both_kinds_of_apply;
