//! Why the API server has refused to create an object.

/// The admission plugins all answer with 403 and the reason `Forbidden`, so only their messages tell them apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// An object with that name exists.
    Exists,
    /// A ResourceQuota is used up. It answers before the API server looks whether the object exists.
    Quota,
    /// The pod's ServiceAccount does not exist.
    ServiceAccount,
}

impl Refusal {
    /// Reads the HTTP status and the message of an error.
    pub fn of(code: Option<u16>, message: &str) -> Option<Self> {
        match code? {
            // A quota whose status is written at the same time answers with a conflict, too.
            409 if message.contains("resourcequotas") => Some(Self::Quota),
            409 => Some(Self::Exists),
            403 if message.contains("exceeded quota") => Some(Self::Quota),
            403 if message.contains("serviceaccount \"") => Some(Self::ServiceAccount),
            _ => None,
        }
    }

    /// Whether the API server's message is about the caller's permissions or a ServiceAccount, and so says nothing about the pod.
    pub fn is_about_an_account(message: &str) -> bool {
        ["cannot create resource", "serviceaccount"].iter().any(|words| message.contains(words))
    }
}

/// How a request has failed at an admission webhook. Only the API server's message tells that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WebhookRefusal {
    /// Some webhook has not answered.
    Unreachable,
    /// The webhook in question has denied the request.
    Denied,
}

impl WebhookRefusal {
    /// Reads the message of an error. `webhook` is the name of the webhook in question.
    pub fn of(message: &str, webhook: &str) -> Option<Self> {
        if message.contains("failed calling webhook") || message.contains("failed to call webhook") {
            return Some(Self::Unreachable);
        }
        message.contains(webhook).then_some(Self::Denied)
    }
}
