//! The HTTPS server of the webhook: HTTP/1.1 over TLS, built on hyper and rustls.
//!
//! ```text
//! bind -> accept -> TLS handshake -> connection (deadlines) -> http (checks, body, panic guard) -> Handler
//! ```
//!
//! | module | what |
//! |---|---|
//! | `bind`, `accept` | open the port, and accept connections up to a limit |
//! | `connection`, `connection_limit` | a deadline for each phase of a connection, and which one closes for a new one |
//! | `http` | checks a request, reads its body, and runs the handler |
//! | [`tls`], [`clients`], `unusable` | the server's certificate, the certificates of clients, and why files cannot be used |
//! | [`probe`], `metrics` | plain HTTP for the kubelet and Prometheus, and the server's own metrics |
//!
//! It answers only one kind of request: `POST` of a JSON document with a `Content-Length`, to a path that the [`Handler`]
//! knows. Everything else gets a JSON object `{"error": "..."}`, and the connection is closed:
//!
//! | request | answer |
//! |---|---|
//! | another path | 404 |
//! | another method | 405, with `Allow` |
//! | an `Expect` other than `100-continue` | 417 |
//! | a `Content-Type` other than `application/json` | 415 |
//! | `Transfer-Encoding`, with or without `Content-Length` | 411: no API server uses it, and this prevents request smuggling |
//! | no body | 400 |
//! | a body larger than [`Bounds::max_body`] | 413, before any of it is read |
//! | a body that is not complete within [`Bounds::body`] | 408 |
//! | more bytes in flight than [`Bounds::in_flight_bytes`] | 503, with `Retry-After` |
//! | no answer of the handler within [`Bounds::handle`] | 503, with `Retry-After` |
//! | a panic in the handler | 500; other requests are not affected |
//! | a header that is invalid or not complete within [`Bounds::header`] | the connection is closed |
//!
//! While [`Bounds::connections`] are open, further connections wait in the listen queue, and for each of them the one that has
//! been idle for longest is closed.

mod accept;
mod bind;
pub mod clients;
mod connection;
mod connection_limit;
mod http;
mod metrics;
pub mod probe;
pub mod tls;
mod unusable;

#[cfg(test)]
mod tests;

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use hyper::StatusCode;
use hyper::body::Bytes;
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

pub use bind::{BindError, bind};
pub(crate) use connection::is_abandoned;
pub use metrics::Metrics;
pub use unusable::Unusable;

/// Serves HTTPS on `listener` until `shutdown` is cancelled. Then it stops accepting, finishes requests in flight,
/// closes idle connections, and returns after at most [`Bounds::drain`].
///
/// A pod still gets requests for a moment after it was told to stop. So cancel `shutdown` only after its endpoint has
/// had time to be removed: fail the readiness check first, then wait some seconds.
pub async fn serve<H: Handler>(
    listener: TcpListener,
    tls: Arc<rustls::ServerConfig>,
    handler: Arc<H>,
    bounds: Bounds,
    metrics: Metrics,
    shutdown: CancellationToken,
) {
    let acceptor = TlsAcceptor::from(tls);
    let requests = Arc::new(http::Requests::new(handler, bounds.clone(), metrics.clone()));
    accept::run(listener, bounds, metrics, shutdown, move |stream, connection| {
        let (acceptor, requests) = (acceptor.clone(), Arc::clone(&requests));
        async move {
            let Some(stream) = connection.handshake(acceptor.accept(stream)).await else { return };
            connection.drive(stream, move |request| Arc::clone(&requests).answer(request)).await;
        }
    })
    .await;
}

/// Answers the requests.
pub trait Handler: Send + Sync + 'static {
    /// The destination of a path.
    type Route: Clone + Debug + Send + Sync;

    /// The route for this path; `None` is answered with 404. The path has no query (the API server appends `?timeout=`).
    fn route(&self, path: &str) -> impl Future<Output = Option<Self::Route>> + Send;

    /// Answers a request; `body` is never empty. The future is dropped after [`Bounds::handle`].
    fn handle(&self, route: Self::Route, body: Bytes) -> impl Future<Output = Answer> + Send;
}

/// Maximum bytes of an error message. The server's own messages are much shorter.
const MAX_SENTENCE: usize = 500;

/// An answer, with `Content-Type: application/json`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    /// The HTTP status.
    pub status: StatusCode,
    /// A JSON document.
    pub body: Bytes,
}

impl Answer {
    /// An answer with status 200.
    pub fn ok(body: impl Into<Bytes>) -> Self {
        Self { status: StatusCode::OK, body: body.into() }
    }

    /// An answer `{"error": "..."}` with this status. The message is truncated to [`MAX_SENTENCE`] bytes, because parser errors may quote
    /// any amount of a body.
    pub fn error(status: StatusCode, sentence: &str) -> Self {
        let sentence = sentence.get(..sentence.floor_char_boundary(MAX_SENTENCE)).unwrap_or_default();
        let body = serde_json::json!({ "error": sentence }).to_string();
        Self { status, body: body.into() }
    }
}

/// The limits of a server. 512 connections of 44 KiB (22 MiB), 12 MiB of request bodies, as much for the answers, and 10
/// MiB for the process itself add up to 56 MiB. The handler must limit its own memory.
#[derive(Debug, Clone)]
pub struct Bounds {
    /// From accepting a connection to the end of the TLS handshake. 5 s: more than twice the 2 s after which the API
    /// server gives up on the call, and only two round trips are needed.
    pub handshake: Duration,
    /// Time that a connection has for its first request before it may be closed for a new one. 500 ms: an API server opens a connection because it
    /// has a request to send, which takes two round trips.
    pub grace: Duration,
    /// From the first byte of a request (for the first one, from the end of the handshake) to the end of its header. 5
    /// s, for the same reason.
    pub header: Duration,
    /// From the end of the header to the end of the body. 10 s: enough for 8 MiB at 7 Mbit/s.
    pub body: Duration,
    /// From the end of the body to the handler's answer. 10 s: the longest `timeoutSeconds` of the guardian's webhooks.
    pub handle: Duration,
    /// From the handler's answer until the client has received it. 5 s: an answer has at most some hundred KiB.
    pub answer: Duration,
    /// How long a connection can be idle before it is closed. 120 s: longer than the 90 s of the API server's
    /// connection pool (`IdleConnTimeout` of Go's default transport), so that the client closes first, and no request
    /// arrives on a connection that is being closed.
    pub idle: Duration,
    /// How long requests in flight may take after the shutdown. 10 s: the same as `handle`, and well within the default
    /// `terminationGracePeriodSeconds` of 30.
    pub drain: Duration,
    /// Maximum bytes of a request body. 8 MiB: an API request has at most 3 MiB (`MaxRequestBodyBytes` of the API server),
    /// a review of an update contains the object twice, and JSON escaping may add to it.
    pub max_body: usize,
    /// Maximum number of open connections. 512: two API servers with the default of 200 mutating requests each need 400. A
    /// connection takes between 33 KiB (measured when idle after a body of 4 KiB) and 44 KiB (200 KiB), mostly for TLS
    /// and HTTP buffers.
    pub connections: usize,
    /// Maximum bytes of request bodies in memory, over all connections; if lower than `max_body`, that applies. 12 MiB:
    /// one of the largest bodies and 4 MiB of others, or 3,000 of the usual 4 KiB.
    pub in_flight_bytes: usize,
}

impl Default for Bounds {
    fn default() -> Self {
        Self {
            handshake: Duration::from_secs(5),
            grace: Duration::from_millis(500),
            header: Duration::from_secs(5),
            body: Duration::from_secs(10),
            handle: Duration::from_secs(10),
            answer: Duration::from_secs(5),
            idle: Duration::from_secs(120),
            drain: Duration::from_secs(10),
            max_body: 8 << 20,
            connections: 512,
            in_flight_bytes: 12 << 20,
        }
    }
}
