//! Handles one request: checks its header, reads the body, and runs the handler, catching panics.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Instant;

use futures::FutureExt;
use http_body_util::{BodyExt, Full};
use hyper::body::{Body as _, Bytes, Incoming};
use hyper::header::{ALLOW, CONNECTION, CONTENT_TYPE, EXPECT, HeaderValue, RETRY_AFTER};
use hyper::http::request::Parts;
use hyper::{Method, Request, Response, StatusCode};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{Answer, Bounds, Handler, Metrics};

/// The body of an answer, in one piece.
pub(super) type Body = Full<Bytes>;

/// Bytes per permit for request bodies: 8 MiB take 8,192 permits, and a small body takes one.
const PERMIT: usize = 1 << 10;

/// Answers the requests of all connections of a server.
pub(super) struct Requests<H> {
    handler: Arc<H>,
    bounds: Bounds,
    metrics: Metrics,
    in_flight: Arc<Semaphore>,
}

impl<H: Handler> Requests<H> {
    pub(super) fn new(handler: Arc<H>, bounds: Bounds, metrics: Metrics) -> Self {
        // A body of the maximum size must always fit.
        let bytes = bounds.in_flight_bytes.max(bounds.max_body);
        let in_flight = Arc::new(Semaphore::new(bytes.div_ceil(PERMIT)));
        Self { handler, bounds, metrics, in_flight }
    }

    pub(super) async fn answer(self: Arc<Self>, request: Request<Incoming>) -> Response<Body> {
        let began = Instant::now();
        let response = match self.accept(request).await {
            Ok((route, body, held)) => {
                let answer = self.guarded(route, body).await;
                drop(held);
                answer.into_response()
            }
            Err(refusal) => refusal.into_response(),
        };
        self.metrics.requests.with_label_values(&[response.status().as_str()]).inc();
        self.metrics.seconds.observe(began.elapsed().as_secs_f64());
        response
    }

    /// The route and the complete body, if the request is acceptable.
    async fn accept(&self, request: Request<Incoming>) -> Result<(H::Route, Bytes, Held), Refusal> {
        let (head, body) = request.into_parts();
        let Some(route) = self.handler.route(head.uri.path()).await else {
            return refuse(StatusCode::NOT_FOUND, "nothing is served at this path");
        };
        check(&head)?;
        let length = match body.size_hint().exact() {
            None => {
                let sentence = "the body must be sent with Content-Length, without Transfer-Encoding";
                return refuse(StatusCode::LENGTH_REQUIRED, sentence);
            }
            Some(0) => return refuse(StatusCode::BAD_REQUEST, "the body is empty; an AdmissionReview as JSON belongs there"),
            Some(length) => usize::try_from(length).unwrap_or(usize::MAX),
        };
        let (max, within) = (self.bounds.max_body, self.bounds.body);
        if length > max {
            let sentence = format!("the body has {length} bytes, and at most {max} are accepted");
            return refuse(StatusCode::PAYLOAD_TOO_LARGE, sentence);
        }
        let Ok(read) = tokio::time::timeout(within, self.read(body, length)).await else {
            return refuse(StatusCode::REQUEST_TIMEOUT, format!("the body did not arrive within {within:?}"));
        };
        let (body, held) = read?;
        Ok((route, body, held))
    }

    /// Reads `length` bytes. Memory is reserved for what has arrived, not for what was announced: a body that arrives
    /// in one piece is used as it is, others are copied to a buffer that doubles up to `length`.
    async fn read(&self, mut body: Incoming, length: usize) -> Result<(Bytes, Held), Refusal> {
        let mut held = Held { permit: None, bytes: self.metrics.bytes.clone() };
        let mut buffer = Vec::new();
        while let Some(frame) = body.frame().await {
            let broken = |error| Refusal(StatusCode::BAD_REQUEST, format!("the body ended early: {error}"));
            let Ok(piece) = frame.map_err(broken)?.into_data() else { continue };
            if buffer.is_empty() && piece.len() == length {
                held.grow(&self.in_flight, length)?;
                return Ok((piece, held));
            }
            let needed = buffer.len() + piece.len();
            if needed > buffer.capacity() {
                let capacity = needed.max(2 * buffer.capacity()).min(length.max(needed));
                held.grow(&self.in_flight, capacity)?;
                buffer.reserve_exact(capacity - buffer.len());
            }
            buffer.extend_from_slice(&piece);
        }
        Ok((buffer.into(), held))
    }

    /// Runs the handler with a time limit. A panic is answered with 500 and affects no other request.
    async fn guarded(&self, route: H::Route, body: Bytes) -> Answer {
        let answer = AssertUnwindSafe(async { self.handler.handle(route.clone(), body).await }).catch_unwind();
        match tokio::time::timeout(self.bounds.handle, answer).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(panic)) => {
                let message = panic.downcast_ref::<String>().map(String::as_str);
                let message = message.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
                tracing::error!(?route, message, "a request ended in a panic and was answered 500");
                self.metrics.panics.inc();
                Answer::error(
                    StatusCode::INTERNAL_SERVER_ERROR,
                    "this request made the server panic; see its log. Other requests are not affected",
                )
            }
            Err(_elapsed) => {
                let sentence = format!("no answer within {:?}; try again", self.bounds.handle);
                Answer::error(StatusCode::SERVICE_UNAVAILABLE, &sentence)
            }
        }
    }
}

/// Checks that the header fits an AdmissionReview.
fn check(head: &Parts) -> Result<(), Refusal> {
    if head.method != Method::POST {
        return refuse(StatusCode::METHOD_NOT_ALLOWED, "only POST is answered here");
    }
    if head.headers.get(EXPECT).is_some_and(|expect| !expect.as_bytes().eq_ignore_ascii_case(b"100-continue")) {
        return refuse(StatusCode::EXPECTATION_FAILED, "the only expectation that can be met is 100-continue");
    }
    let content_type = head.headers.get(CONTENT_TYPE).map_or(&b""[..], HeaderValue::as_bytes);
    let essence = content_type.split(|byte| *byte == b';').next().unwrap_or_default();
    if !essence.trim_ascii().eq_ignore_ascii_case(b"application/json") {
        let sentence = format!("Content-Type must be application/json, not `{}`", String::from_utf8_lossy(content_type));
        return refuse(StatusCode::UNSUPPORTED_MEDIA_TYPE, sentence);
    }
    Ok(())
}

/// The permits that a request holds for its body, returned on drop.
struct Held {
    permit: Option<OwnedSemaphorePermit>,
    bytes: prometheus::IntGauge,
}

impl Held {
    /// Increases the reservation to `bytes` in total.
    fn grow(&mut self, in_flight: &Arc<Semaphore>, bytes: usize) -> Result<(), Refusal> {
        let held = self.permit.as_ref().map_or(0, OwnedSemaphorePermit::num_permits);
        let more = bytes.div_ceil(PERMIT).saturating_sub(held);
        let permits = u32::try_from(more).unwrap_or(u32::MAX);
        let Ok(permit) = Arc::clone(in_flight).try_acquire_many_owned(permits) else {
            let sentence = "too many bytes of requests are in flight; try again in a second";
            return refuse(StatusCode::SERVICE_UNAVAILABLE, sentence);
        };
        self.bytes.add(gauge(more));
        match &mut self.permit {
            Some(held) => held.merge(permit),
            none => *none = Some(permit),
        }
        Ok(())
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.bytes.sub(gauge(self.permit.as_ref().map_or(0, OwnedSemaphorePermit::num_permits)));
    }
}

fn gauge(permits: usize) -> i64 {
    i64::try_from(permits * PERMIT).unwrap_or(i64::MAX)
}

/// Why a request is rejected before the handler runs: the status and a sentence.
struct Refusal(StatusCode, String);

impl Refusal {
    /// The rest of the request is not read, so the connection cannot be reused.
    fn into_response(self) -> Response<Body> {
        let Self(status, sentence) = self;
        let mut response = Answer::error(status, &sentence).into_response();
        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        if status == StatusCode::METHOD_NOT_ALLOWED {
            response.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
        }
        response
    }
}

fn refuse<T>(status: StatusCode, sentence: impl Into<String>) -> Result<T, Refusal> {
    Err(Refusal(status, sentence.into()))
}

impl Answer {
    fn into_response(self) -> Response<Body> {
        let mut response = Response::new(Full::new(self.body));
        *response.status_mut() = self.status;
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        if self.status == StatusCode::SERVICE_UNAVAILABLE {
            response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}
