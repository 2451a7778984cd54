//! Serves one connection, with a deadline for each phase.

use std::cell::Cell;
use std::convert::Infallible;
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep};
use tokio_util::sync::CancellationToken;

use super::connection_limit::ConnectionLimit;
use super::http::Body;
use super::{Bounds, Metrics};

/// Maximum bytes that hyper buffers per connection: one TLS record. The header of a request must fit (the API server's has
/// less than 1 KiB), and bodies arrive in pieces of at most this size.
const BUFFER: usize = 16 << 10;

/// How long a request lives on after its client has gone. Without that, hyper would drop one that has waited in the socket unseen.
const LAST_LOOK: Duration = Duration::from_millis(50);

tokio::task_local! {
    static IS_ABANDONED: Cell<bool>;
}

/// Whether the client of the request that this task handles has closed its connection.
pub(crate) fn is_abandoned() -> bool {
    IS_ABANDONED.try_with(Cell::get).unwrap_or_default()
}

/// What all connections of a server share.
#[derive(Clone)]
pub(super) struct Connection {
    bounds: Bounds,
    metrics: Metrics,
    others: Arc<ConnectionLimit>,
    shutdown: CancellationToken,
}

impl Connection {
    pub(super) fn new(bounds: Bounds, metrics: Metrics, others: Arc<ConnectionLimit>, shutdown: CancellationToken) -> Self {
        Self { bounds, metrics, others, shutdown }
    }

    /// Returns the stream after the TLS handshake; `None` if it fails, takes too long, or the server shuts down.
    pub(super) async fn handshake<S>(&self, handshake: impl Future<Output = io::Result<S>>) -> Option<S> {
        let ended = tokio::select! {
            ended = tokio::time::timeout(self.bounds.handshake, handshake) => ended,
            () = self.others.must_close(false) => {
                self.closed("room");
                return None;
            }
            () = self.shutdown.cancelled() => return None,
        };
        let reason = match ended {
            Ok(Ok(stream)) => return Some(stream),
            // At debug level, because any program that can reach the port could fill the log otherwise.
            Ok(Err(error)) => {
                tracing::debug!(%error, "no TLS handshake");
                if is_about_the_client(&error) { "client" } else { "handshake" }
            }
            Err(_elapsed) => {
                tracing::debug!("the TLS handshake took too long");
                "handshake"
            }
        };
        self.closed(reason);
        None
    }

    /// Answers requests one at a time, until either side closes the connection or a deadline passes.
    pub(super) async fn drive<S, F, Fut>(&self, stream: S, answer: F)
    where
        S: AsyncRead + AsyncWrite + Unpin,
        F: Fn(Request<Incoming>) -> Fut,
        Fut: Future<Output = Response<Body>>,
    {
        let progress = Arc::new(Progress::default());
        let service = service_fn(|request| {
            progress.enter(Phase::Request);
            let (answer, progress) = (answer(request), &progress);
            async move {
                let response = answer.await;
                progress.enter(Phase::Answer);
                Ok::<_, Infallible>(response)
            }
        });
        let io = TokioIo::new(ObservedStream { stream, progress: Arc::clone(&progress), end: None });
        let served = http1::Builder::new().max_buf_size(BUFFER).serve_connection(io, service);
        IS_ABANDONED.scope(Cell::new(false), self.bounded(pin!(served), &progress)).await;
    }

    /// Polls the connection. Whenever its phase has changed, resets the timer to the deadline of the new phase.
    async fn bounded<C: Closable>(&self, mut served: Pin<&mut C>, progress: &Progress) {
        let mut deadline = pin!(sleep(self.bounds.header));
        let mut asked = pin!(Some(self.others.must_close(false)));
        let mut shutdown = pin!(self.shutdown.cancelled());
        let (mut seen, mut is_known, mut closing) = (progress.get(), false, false);
        poll_fn(|cx| {
            loop {
                if let Poll::Ready(ended) = served.as_mut().poll(cx) {
                    if let Err(error) = ended {
                        tracing::debug!(%error, "connection closed");
                    }
                    return Poll::Ready(());
                }
                if !closing && shutdown.as_mut().poll(cx).is_ready() {
                    closing = true;
                    served.as_mut().close_gracefully();
                    continue;
                }
                let now = progress.get();
                let phase = now.1;
                if now != seen {
                    seen = now;
                    deadline.as_mut().reset(Instant::now() + self.limit(phase));
                    is_known = true;
                    asked.set((phase == Phase::Idle).then(|| self.others.must_close(true)));
                }
                if let Some(must_close) = asked.as_mut().as_pin_mut()
                    && must_close.poll(cx).is_ready()
                {
                    asked.set(None);
                    self.closed("room");
                    if !is_known {
                        return Poll::Ready(());
                    }
                    closing = true;
                    served.as_mut().close_gracefully();
                    continue;
                }
                if deadline.as_mut().poll(cx).is_ready() {
                    self.closed(phase.name());
                    return Poll::Ready(());
                }
                return Poll::Pending;
            }
        })
        .await;
    }

    fn limit(&self, phase: Phase) -> Duration {
        let bounds = &self.bounds;
        match phase {
            Phase::Head => bounds.header,
            // The steps of a request have deadlines of their own, which are answered with an error; this is only the upper limit.
            Phase::Request => bounds.body + bounds.handle + bounds.answer,
            Phase::Answer => bounds.answer,
            Phase::Idle => bounds.idle,
        }
    }

    fn closed(&self, reason: &str) {
        self.metrics.closed.with_label_values(&[reason]).inc();
    }
}

/// The phase of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// Waiting for the first request, or receiving a header.
    Head,
    /// Receiving the body, or running the handler.
    Request,
    /// Sending the answer.
    Answer,
    /// Between two requests.
    Idle,
}

impl Phase {
    fn name(self) -> &'static str {
        match self {
            Self::Head => "header",
            Self::Request => "request",
            Self::Answer => "answer",
            Self::Idle => "idle",
        }
    }
}

/// The phase with a counter, so that re-entering a phase starts a new deadline. The stream and the service write it and
/// the connection reads it, all in the same task.
#[derive(Default)]
struct Progress(AtomicU64);

impl Progress {
    fn enter(&self, phase: Phase) {
        let changes = (self.0.load(Ordering::Relaxed) >> 2) + 1;
        self.0.store(changes << 2 | phase as u64, Ordering::Relaxed);
    }

    fn get(&self) -> (u64, Phase) {
        let value = self.0.load(Ordering::Relaxed);
        let phase = match value & 3 {
            0 => Phase::Head,
            1 => Phase::Request,
            2 => Phase::Answer,
            _ => Phase::Idle,
        };
        (value >> 2, phase)
    }
}

/// The stream below hyper. It detects the first byte of a header and the end of an answer.
struct ObservedStream<S> {
    stream: S,
    progress: Arc<Progress>,
    /// When hyper learns that the client has gone during a request.
    end: Option<Pin<Box<Sleep>>>,
}

impl<S: AsyncRead + Unpin> AsyncRead for ObservedStream<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(cx, buf);
        if buf.filled().len() > before && self.progress.get().1 == Phase::Idle {
            self.progress.enter(Phase::Head);
        }
        if read.is_ready() && buf.filled().len() == before && self.progress.get().1 == Phase::Request {
            let _ = IS_ABANDONED.try_with(|is_abandoned| is_abandoned.set(true));
            ready!(self.end.get_or_insert_with(|| Box::pin(sleep(LAST_LOOK))).as_mut().poll(cx));
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for ObservedStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bufs: &[io::IoSlice<'_>]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    /// hyper flushes when its whole buffer is written, and it buffers an answer completely. So a successful flush after
    /// the handler has answered is the end of the answer.
    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(cx);
        if matches!(flushed, Poll::Ready(Ok(()))) && self.progress.get().1 == Phase::Answer {
            self.progress.enter(Phase::Idle);
        }
        flushed
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

/// hyper's connection, whose type cannot be named.
trait Closable: Future<Output = hyper::Result<()>> {
    /// Closes the connection after the current request, or at once if there is none.
    fn close_gracefully(self: Pin<&mut Self>);
}

impl<I, S> Closable for http1::Connection<I, S>
where
    I: hyper::rt::Read + hyper::rt::Write + Unpin,
    S: hyper::service::HttpService<Incoming, ResBody = Body>,
    S::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    fn close_gracefully(self: Pin<&mut Self>) {
        self.graceful_shutdown();
    }
}

/// Whether the handshake failed because the client has no certificate or an invalid one.
fn is_about_the_client(error: &io::Error) -> bool {
    let error = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
    matches!(error, Some(rustls::Error::NoCertificatesPresented | rustls::Error::InvalidCertificate(_)))
}
