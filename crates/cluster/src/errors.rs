//! How errors are shown to users and in logs.

use std::error::Error;

use kube::runtime::watcher;

/// Why a watch failed.
pub fn watch(error: &watcher::Error) -> String {
    match error {
        watcher::Error::InitialListFailed(error)
        | watcher::Error::WatchStartFailed(error)
        | watcher::Error::WatchFailed(error) => chain(error),
        other => other.to_string(),
    }
}

/// An error with all its causes in one line. Of a response of the API server, it contains only the message and the code.
pub fn chain(error: &(dyn Error + 'static)) -> String {
    let text = match error.downcast_ref() {
        Some(kube::Error::Api(status)) if status.message.is_empty() => {
            return format!("the API server responded with {}", status.code);
        }
        Some(kube::Error::Api(status)) => return format!("{} ({})", status.message, status.code),
        // They add only their own name to the cause.
        Some(kube::Error::Service(_) | kube::Error::HyperError(_) | kube::Error::HttpError(_)) => String::new(),
        _ => error.to_string(),
    };
    let Some(cause) = error.source() else { return text };
    // Many errors repeat their cause.
    let own = text.strip_suffix(&cause.to_string()).unwrap_or(&text).trim_end_matches([':', ' ']);
    if own.is_empty() { chain(cause) } else { format!("{own}: {}", chain(cause)) }
}

#[cfg(test)]
mod tests {
    use std::io;

    use kube::core::Status;

    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("cannot read the pod")]
    struct Unread(#[source] kube::Error);

    #[test]
    fn a_response_of_the_api_server_is_shown_without_its_status_object() {
        let response = |message| kube::Error::Api(Box::new(Status::failure(message, "Forbidden").with_code(403)));
        assert_eq!(chain(&response("pods is forbidden")), "pods is forbidden (403)");
        assert_eq!(chain(&response("")), "the API server responded with 403");
        assert_eq!(chain(&Unread(response("pods is forbidden"))), "cannot read the pod: pods is forbidden (403)");
        assert_eq!(watch(&watcher::Error::WatchFailed(response("pods is forbidden"))), "pods is forbidden (403)");
    }

    #[test]
    fn each_cause_is_shown_once() {
        let refused = || io::Error::new(io::ErrorKind::ConnectionRefused, "connection refused");
        assert_eq!(chain(&kube::Error::Service(Box::new(refused()))), "connection refused");
        let shown = chain(&Unread(kube::Error::ReadEvents(refused())));
        assert_eq!(shown, "cannot read the pod: Error reading events stream: connection refused");
    }
}
