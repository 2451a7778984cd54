//! A client whose requests do not wait forever. kube's client has no time limit, so a list or a watch that starts on the connection of an API
//! server that has just died would wait until TCP gives up: up to 15 minutes, in which no change is seen.

use std::time::Duration;

use kube::Client;
use tokio::time::timeout;

/// Time limit for the start of a response: the first page of a list, the start of a watch.
const ANSWER: Duration = Duration::from_secs(30);

/// The same client, but no request waits longer than [`ANSWER`] for its response to start.
pub fn bounded(client: Client) -> Client {
    let namespace = client.default_namespace().to_owned();
    let service = tower::service_fn(move |request| {
        let client = client.clone();
        async move {
            let answer = timeout(ANSWER, client.send(request)).await;
            answer
                .map_err(|_| tower::BoxError::from(format!("no response within {} s", ANSWER.as_secs())))?
                .map_err(tower::BoxError::from)
        }
    });
    Client::new(service, namespace)
}
