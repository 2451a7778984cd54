//! Events of the webhook about the guardian's own installation.

use guardian_cluster::errors;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::Client;
use kube::runtime::events::{Event, EventType, Recorder};

/// Sends Events about one object. The same one counts up while it is repeated, so it does not expire.
pub(crate) struct Notices {
    recorder: Recorder,
    about: ObjectReference,
}

impl Notices {
    /// About the object of this kind (`apiVersion`, `kind`) and name in the namespace `installation`.
    pub(crate) fn new(client: Client, (api_version, kind): (&str, &str), installation: &str, name: &str) -> Self {
        let about = ObjectReference {
            api_version: Some(api_version.to_owned()),
            kind: Some(kind.to_owned()),
            namespace: Some(installation.to_owned()),
            name: Some(name.to_owned()),
            ..ObjectReference::default()
        };
        Self { recorder: Recorder::new(client, "stateful-guardian.io/webhook".into()), about }
    }

    /// Sends a warning. Nothing depends on it.
    pub(crate) async fn warn(&self, reason: &str, action: &str, note: String) {
        let (reason, action) = (reason.to_owned(), action.to_owned());
        let event = Event { type_: EventType::Warning, reason, note: Some(note), action, secondary: None };
        if let Err(error) = self.recorder.publish(&event, &self.about).await {
            tracing::warn!(error = errors::chain(&error), "an Event could not be created");
        }
    }
}
