//! The client of long-running processes. It notices within seconds that the machine of an API server is gone.

use std::time::Duration;

use kube::Client;
use kube::client::retry::RetryPolicy;
use tower::retry::RetryLayer;
use tower::{BoxError, ServiceBuilder};

use crate::plumbing::connection::{Connection, ConnectionError, Patience};

/// A SYN is repeated after 1 and 3 seconds. However busy an API server is, its kernel acknowledges at once.
const PATIENCE: Patience =
    Patience { connect: Duration::from_secs(5), idle: Duration::from_secs(5), gone: Duration::from_secs(10) };

/// What repeats a request that a busy API server has refused (429, 503, 504).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Retries {
    /// kube's client, up to 15 times within the caller's time limit.
    Client,
    /// The caller, who gets the refusal at once, with the time to wait. A refusal because of a PodDisruptionBudget looks the same, and must
    /// not be repeated by the client.
    Caller,
}

pub(super) async fn client(connection: &Connection, retries: Retries) -> Result<Client, ConnectionError> {
    let (client, _) = connection.open(PATIENCE).await?;
    if retries == Retries::Caller {
        return Ok(client);
    }
    let namespace = client.default_namespace().to_owned();
    let send = move |request| {
        let client = client.clone();
        async move { client.send(request).await.map_err(BoxError::from) }
    };
    Ok(Client::new(ServiceBuilder::new().layer(RetryLayer::new(RetryPolicy::server_retry())).service_fn(send), namespace))
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::Pod;
    use kube::Api;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;
    use tokio::time::timeout;

    use super::*;

    async fn client_of(url: &str) -> Client {
        let file = tempfile::NamedTempFile::new().unwrap();
        let cluster = format!("clusters: [{{name: k, cluster: {{server: '{url}'}}}}]");
        std::fs::write(&file, format!("current-context: c\n{cluster}\ncontexts: [{{name: c, context: {{cluster: k}}}}]"))
            .unwrap();
        let (kubeconfig, installation) = (Some(file.path().to_owned()), String::new());
        let connection =
            Connection { shows_clock: false, context: None, kubeconfig, as_user: None, as_groups: Vec::new(), installation };
        client(&connection, Retries::Caller).await.unwrap()
    }

    /// An API server that refuses every request as if it were busy, and counts them.
    async fn refuse(listener: TcpListener, asked: &std::cell::Cell<u32>) {
        let body =
            r#"{"kind":"Status","status":"Failure","reason":"TooManyRequests","code":429,"details":{"retryAfterSeconds":30}}"#;
        let answer = format!(
            "HTTP/1.1 429 Too Many Requests\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            asked.set(asked.get() + 1);
            let _ = stream.read(&mut [0; 4096]).await;
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    }

    #[tokio::test]
    async fn the_controller_hears_a_refusal_at_once_and_how_long_to_stay_away() {
        let _ = guardian_cluster::tls::provider().install_default();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let asked = std::cell::Cell::new(0);
        let client = client_of(&url).await;
        let pods: Api<Pod> = Api::namespaced(client, "shop");
        let error = tokio::select! {
            error = pods.get("redis-0") => error.unwrap_err(),
            () = refuse(listener, &asked) => unreachable!(),
        };
        let kube::Error::Api(status) = error else { panic!("{error:?}") };
        assert_eq!((status.code, status.details.unwrap().retry_after_seconds, asked.get()), (429, 30, 1));
    }

    /// The kernel treats a machine that is gone like one that has no room for more: nothing that it sends is taken.
    #[tokio::test]
    async fn a_machine_that_takes_nothing_more_is_noticed_on_an_open_connection() {
        let _ = guardian_cluster::tls::provider().install_default();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let client = client_of(&url).await;
        let server = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            let _ = stream.read(&mut [0; 4096]).await.unwrap();
            stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}").await.unwrap();
            stream
        };
        let (answer, _stream) =
            tokio::join!(client.request_text(http::Request::get("/version").body(Vec::new()).unwrap()), server);
        assert_eq!(answer.unwrap(), "{}");
        let more_than_sockets_hold = vec![0; 64 << 20];
        let next = client.request_text(http::Request::post("/version").body(more_than_sockets_hold).unwrap());
        let gone = timeout(3 * PATIENCE.gone, next).await.expect("it is noticed").unwrap_err();
        assert!(guardian_cluster::errors::chain(&gone).contains("timed out"), "{gone:?}");
    }
}
