//! Plain HTTP for the kubelet and Prometheus: `/healthz`, `/readyz` and `/metrics`.

use std::sync::Arc;

use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use prometheus::core::Collector as _;
use prometheus::{IntGauge, Registry, TextEncoder};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::http::Body;
use super::{Bounds, Metrics, accept};

/// Maximum number of open connections, for some kubelets and a few scrapers. For further ones, the one that has been idle for longest is closed.
const CONNECTIONS: usize = 32;

/// Serves the probe endpoints on `listener` until `shutdown`.
pub async fn serve(listener: TcpListener, probe: Probe, metrics: Metrics, shutdown: CancellationToken) {
    let probe = Arc::new(probe);
    let bounds = Bounds { connections: CONNECTIONS, ..Bounds::default() };
    accept::run(listener, bounds, metrics, shutdown, move |stream, connection| {
        let probe = Arc::clone(&probe);
        async move {
            let answer = |request| std::future::ready(probe.answer(&request));
            connection.drive(stream, answer).await;
        }
    })
    .await;
}

/// Returns further metrics in Prometheus' text format. Must not block.
type Text = Box<dyn Fn() -> String + Send + Sync>;

/// The content of the probe endpoints.
pub struct Probe {
    registry: Registry,
    more: Vec<Text>,
    checks: Vec<(&'static str, Check)>,
}

/// A readiness check; an error says in one sentence what is wrong. Must not block.
type Check = Box<dyn Fn() -> Result<(), String> + Send + Sync>;

impl Probe {
    /// A probe that is always ready; `/metrics` contains `registry`.
    #[must_use]
    pub fn new(registry: Registry) -> Self {
        Self { registry, more: Vec::new(), checks: Vec::new() }
    }

    /// Adds metrics to `/metrics`. The registry must not contain any of their families.
    #[must_use]
    pub fn also(mut self, text: impl Fn() -> String + Send + Sync + 'static) -> Self {
        self.more.push(Box::new(text));
        self
    }

    /// Adds a readiness check.
    #[must_use]
    pub fn check(mut self, name: &'static str, check: impl Fn() -> Result<(), String> + Send + Sync + 'static) -> Self {
        self.checks.push((name, Box::new(check)));
        self
    }

    fn answer(&self, request: &Request<Incoming>) -> Response<Body> {
        if ![Method::GET, Method::HEAD].contains(request.method()) {
            return text(StatusCode::METHOD_NOT_ALLOWED, "only GET is answered here\n".into());
        }
        match request.uri().path() {
            "/healthz" => text(StatusCode::OK, "ok\n".into()),
            "/readyz" => self.ready(),
            "/metrics" => self.metrics(),
            _ => text(StatusCode::NOT_FOUND, "there is /healthz, /readyz and /metrics\n".into()),
        }
    }

    /// One line per check; status 503 if any of them fails.
    fn ready(&self) -> Response<Body> {
        let (mut status, mut lines) = (StatusCode::OK, String::new());
        for (name, check) in &self.checks {
            let state = check().err();
            if state.is_some() {
                status = StatusCode::SERVICE_UNAVAILABLE;
            }
            lines += &format!("{name}: {}\n", state.as_deref().unwrap_or("ok"));
        }
        text(status, lines)
    }

    fn metrics(&self) -> Response<Body> {
        let encoded = self.ready_gauge().and_then(|ready| {
            let families: Vec<_> = self.registry.gather().into_iter().chain(ready.collect()).collect();
            TextEncoder::new().encode_to_string(&families)
        });
        match encoded {
            Ok(metrics) => text(StatusCode::OK, self.more.iter().fold(metrics, |all, more| all + &more())),
            Err(error) => text(StatusCode::INTERNAL_SERVER_ERROR, format!("{error}\n")),
        }
    }

    /// The result of `/readyz`, for alerts: a process that is not ready still serves its metrics.
    fn ready_gauge(&self) -> Result<IntGauge, prometheus::Error> {
        let ready = IntGauge::new("guardian_ready", "1 if /readyz succeeds, 0 if not")?;
        ready.set(self.checks.iter().all(|(_, check)| check().is_ok()).into());
        Ok(ready)
    }
}

fn text(status: StatusCode, body: String) -> Response<Body> {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    // Required by Prometheus; the kubelet ignores it.
    let plain = HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");
    response.headers_mut().insert(CONTENT_TYPE, plain);
    response
}
