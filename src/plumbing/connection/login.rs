//! A client that logs in again when its credentials expire, or when the API server rejects them.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use http::{Request, Response, StatusCode};
use jiff::{SignedDuration, Timestamp};
use kube::client::Body;
use kube::config::ExecConfig;
use kube::{Client, Config};
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tower::BoxError;

use super::oidc::Oidc;
use super::plugin::{self, PluginError};
use super::transport::{self, Patience, TransportError};
use crate::plumbing::cluster::ClusterTitle;
use crate::plumbing::now;

/// Credentials are renewed this long before they expire, so that they do not expire on the way.
const MARGIN: SignedDuration = SignedDuration::from_secs(10);
/// Credentials that are newer than this are not renewed. A plugin may return its cached ones again and again.
const FRESH: Duration = Duration::from_secs(2);

/// What gives credentials that expire.
#[derive(Debug)]
pub(super) enum Source {
    Plugin(Box<ExecConfig>),
    Oidc(Oidc),
    /// A `tokenFile`. It is read again when its token is rejected.
    File(PathBuf),
}

/// Why there is no client.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoginError {
    #[error(transparent)]
    Plugin(#[from] PluginError),
    #[error("{0}")]
    Oidc(String),
    #[error("cannot read the token in {0}: {1}")]
    File(String, std::io::Error),
    #[error("cannot connect to the API server: {0}")]
    Transport(#[from] TransportError),
}

/// Everything that a login needs.
pub(super) struct Login {
    /// It has no plugin and no provider.
    pub(super) config: Config,
    /// The name of the cluster, for people.
    pub(super) name: ClusterTitle,
    pub(super) source: Option<Source>,
    pub(super) patience: Patience,
}

/// The result of one login. A new one has new connections, because a connection keeps the certificate with which it was made.
#[derive(Clone)]
struct Session {
    client: Client,
    began: Instant,
    expiry: Option<Timestamp>,
}

struct Renewal {
    /// `None` while `running` has it.
    login: Option<Login>,
    session: Session,
    /// A login continues when its request gives up, because a person may be busy with it in a browser.
    running: JoinSet<(Login, Result<Session, LoginError>)>,
}

impl Login {
    /// Logs in, and returns a client that stays logged in.
    pub(super) async fn client(mut self) -> Result<Client, LoginError> {
        let session = self.session(false).await?;
        if self.source.is_none() {
            return Ok(session.client);
        }
        let namespace = self.config.default_namespace.clone();
        let renewal = Arc::new(Mutex::new(Renewal { login: Some(self), session, running: JoinSet::new() }));
        Ok(Client::new(tower::service_fn(move |request| send(Arc::clone(&renewal), request)), namespace))
    }

    async fn session(&mut self, is_rejected: bool) -> Result<Session, LoginError> {
        let mut config = self.config.clone();
        let expiry = match &mut self.source {
            None => None,
            Some(Source::File(file)) => {
                let token =
                    std::fs::read_to_string(&file).map_err(|error| LoginError::File(file.display().to_string(), error))?;
                config.auth_info.token = Some(token.trim().into());
                None
            }
            Some(Source::Plugin(exec)) => plugin::log_in(exec, &mut config.auth_info).await?,
            Some(Source::Oidc(oidc)) => {
                let (token, expiry) = oidc.token(soon(), is_rejected).await.map_err(LoginError::Oidc)?;
                config.auth_info.token = Some(token.into());
                expiry
            }
        };
        Ok(Session { client: transport::client(&config, &self.name.to_string(), self.patience)?, began: Instant::now(), expiry })
    }
}

impl Renewal {
    /// The session for a request. `rejected` is the beginning of the one that the API server has just refused.
    async fn session(&mut self, rejected: Option<Instant>) -> Result<Session, BoxError> {
        let Session { began, expiry, .. } = self.session;
        let (is_rejected, expires) = (rejected == Some(began), expiry.is_some_and(|expiry| expiry <= soon()));
        if (is_rejected || expires)
            && began.elapsed() >= FRESH
            && let Some(mut login) = self.login.take()
        {
            self.running.spawn(async move {
                let session = login.session(is_rejected).await;
                (login, session)
            });
        }
        if let Some(ended) = self.running.join_next().await {
            let (login, session) = ended?;
            self.login = Some(login);
            self.session = session?;
        }
        Ok(self.session.clone())
    }
}

fn soon() -> Timestamp {
    now().saturating_add(MARGIN).unwrap_or(Timestamp::MAX)
}

/// The API server has done nothing for a request that it answers with 401, so that can be sent again.
async fn send(renewal: Arc<Mutex<Renewal>>, request: Request<Body>) -> Result<Response<Body>, BoxError> {
    let (parts, body) = request.into_parts();
    let (copy, first) = (body.try_clone(), renewal.lock().await.session(None).await?);
    let answer = first.client.send(Request::from_parts(parts.clone(), body)).await?;
    let Some(copy) = copy.filter(|_| answer.status() == StatusCode::UNAUTHORIZED) else { return Ok(answer) };
    let second = renewal.lock().await.session(Some(first.began)).await?;
    if second.began == first.began { Ok(answer) } else { Ok(second.client.send(Request::from_parts(parts, copy)).await?) }
}
