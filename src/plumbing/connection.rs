//! Connects to a cluster as kubectl does: to the one that the user has named, or else to that of the environment.
//!
//! | module | what |
//! |---|---|
//! | `kubeconfig` | the server, the proxy and the user of a context |
//! | `proxy` | which proxy the variables name for a server |
//! | `transport` | a client with fixed credentials, with or without a proxy |
//! | `plugin`, `oidc` | credentials that expire |
//! | `login` | a client that renews them |

mod kubeconfig;
mod login;
mod oidc;
mod plugin;
pub(crate) mod proxy;
pub(crate) mod transport;

use std::path::PathBuf;
use std::time::Duration;

use http::header::{RETRY_AFTER, USER_AGENT};
use http::{HeaderValue, Request, Response, StatusCode};
use kube::client::Body;
use kube::config::InClusterError;
use kube::{Client, Config};
use kubeconfig::Unusable;
use login::{Login, LoginError};
use tokio::runtime::Runtime;
use tower::BoxError;
pub(crate) use transport::Patience;

use super::cluster::{Cluster, ClusterTitle};
use super::failure::Failure;
use super::messages::with_clock;

type BoxedCommand<'a> = futures::future::LocalBoxFuture<'a, Result<(), Failure>>;

/// Who the API server's audit log says it is, and, up to the slash, the manager of the fields that it writes (`metadata.managedFields`).
const AGENT: &str = concat!("guardian/", env!("CARGO_PKG_VERSION"));

/// The cluster to use, and the user to act as.
#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) context: Option<String>,
    pub(crate) kubeconfig: Option<PathBuf>,
    pub(crate) as_user: Option<String>,
    pub(crate) as_groups: Vec<String>,
    /// The namespace in which the guardian is installed.
    pub(crate) installation: String,
    /// Whether a terminal shows the seconds that have passed. That would overwrite the unfinished lines of a stream.
    pub(crate) shows_clock: bool,
}

/// Why no cluster can be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectionError {
    #[error(transparent)]
    Kubeconfig(#[from] Unusable),
    #[error("cannot use the service account of this pod: {0}")]
    InCluster(#[from] InClusterError),
    #[error(transparent)]
    Login(#[from] LoginError),
}

/// Repeats a request that a busy server has refused, if it says after how long, as `kubectl` does. Without that, the refusal may be the answer of
/// an admission webhook, which has the same code, and which the user has to read.
fn repeating(client: Client) -> Client {
    let namespace = client.default_namespace().to_owned();
    let service = tower::service_fn(move |request: Request<Body>| {
        let client = client.clone();
        async move {
            let (parts, mut body) = request.into_parts();
            loop {
                let copy = body.try_clone();
                let answer = client.send(Request::from_parts(parts.clone(), body)).await.map_err(BoxError::from)?;
                match (copy, pause(&answer)) {
                    (Some(copy), Some(pause)) => {
                        tokio::time::sleep(pause).await;
                        body = copy;
                    }
                    _ => return Ok::<_, BoxError>(answer),
                }
            }
        }
    });
    Client::new(service, namespace)
}

/// The time after which a busy server wants to be asked again.
fn pause(answer: &Response<Body>) -> Option<Duration> {
    let busy = [StatusCode::TOO_MANY_REQUESTS, StatusCode::SERVICE_UNAVAILABLE, StatusCode::GATEWAY_TIMEOUT];
    let seconds = answer.headers().get(RETRY_AFTER)?.to_str().ok()?.parse().ok()?;
    busy.contains(&answer.status()).then_some(Duration::from_secs(seconds))
}

impl Connection {
    /// Runs `body` with a client for the selected cluster.
    pub(crate) fn run<T>(&self, body: impl AsyncFnOnce(Cluster) -> Result<T, Failure>) -> Result<T, Failure> {
        let mut result = None;
        // The runtime and the login are compiled once, and not again for each command.
        self.run_boxed(Box::new(|cluster| Box::pin(async { body(cluster).await.map(|value| result = Some(value)) })))?;
        result.ok_or_else(|| "the command ended without a result".into())
    }

    fn run_boxed<'a>(&self, body: Box<dyn FnOnce(Cluster) -> BoxedCommand<'a> + 'a>) -> Result<(), Failure> {
        runtime()?.block_on(async {
            // A credential plugin may ask at the terminal, so the clock starts afterwards.
            let (client, name) = self.open(Patience::COMMAND).await?;
            let command = body(Cluster { client: repeating(client), name, installation: self.installation.clone() });
            if self.shows_clock { with_clock(command).await } else { command.await }
        })
    }

    /// Like [`Self::run`], for a command that depends on the controller, and has to say when that is down.
    pub(crate) fn run_with_controller<T>(&self, body: impl AsyncFnOnce(Cluster) -> Result<T, Failure>) -> Result<T, Failure> {
        self.run(async |cluster| crate::plumbing::outage::warn_during(&cluster, Box::pin(body(cluster.clone()))).await)
    }

    /// A client that repeats no request, and a name of the cluster for people.
    pub(crate) async fn open(&self, patience: Patience) -> Result<(Client, ClusterTitle), ConnectionError> {
        let login = self.login(patience).await?;
        let name = login.name.clone();
        Ok((login.client().await?, name))
    }

    async fn login(&self, patience: Patience) -> Result<Login, ConnectionError> {
        let mut login = match kubeconfig::login(self.kubeconfig.as_deref(), self.context.as_deref(), patience).await {
            Ok(login) => login,
            // If a cluster was named but cannot be used, no other one is used instead.
            Err(error) if self.context.is_some() || self.kubeconfig.is_some() => return Err(error.into()),
            Err(error) => match Config::incluster() {
                // It uses no proxy. The variables of a pod are meant for its bucket.
                Ok(config) => {
                    Login { name: ClusterTitle::Address(config.cluster_url.to_string()), config, source: None, patience }
                }
                // This is not a pod, so the missing kubeconfig is the problem.
                Err(InClusterError::ReadEnvironmentVariable(_)) => return Err(error.into()),
                Err(error) => return Err(error.into()),
            },
        };
        if self.as_user.is_some() {
            login.config.auth_info.impersonate.clone_from(&self.as_user);
        }
        if !self.as_groups.is_empty() {
            login.config.auth_info.impersonate_groups = Some(self.as_groups.clone());
        }
        login.config.headers.push((USER_AGENT, HeaderValue::from_static(AGENT)));
        Ok(login)
    }
}

/// The runtime for commands that wait for responses.
pub(crate) fn runtime() -> Result<Runtime, Failure> {
    tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(|error| format!("cannot start: {error}").into())
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn another_user_and_groups_are_impersonated_if_asked_for() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "current-context: c\nclusters: [{name: k, cluster: {server: 'http://a'}}]\ncontexts: [{name: c, context: {cluster: k}}]\n";
        std::fs::write(&file, text).unwrap();
        let kubeconfig = Some(file.path().to_owned());
        let (as_user, as_groups) = (Some("jane".to_owned()), vec!["ops".to_owned()]);
        let connection =
            Connection { shows_clock: false, context: None, kubeconfig, as_user, as_groups, installation: String::new() };
        let config = connection.login(Patience::COMMAND).await.unwrap().config;
        assert_eq!(config.auth_info.impersonate.as_deref(), Some("jane"));
        assert_eq!(config.auth_info.impersonate_groups, Some(vec!["ops".to_owned()]));
    }

    /// Answers each request with the next of these heads, and returns how many were asked for when a client has its final answer.
    async fn asked(heads: &[&str]) -> (Result<String, kube::Error>, usize) {
        let _ = guardian_cluster::tls::provider().install_default();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let config = Config::new(format!("http://{}", listener.local_addr().unwrap()).parse().unwrap());
        let client = repeating(transport::client(&config, "c", Patience::COMMAND).unwrap());
        let count = std::cell::Cell::new(0);
        let serve = async {
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                let _ = stream.read(&mut [0; 4096]).await.unwrap();
                let answer = format!("HTTP/1.1 {}\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{{}}", heads[count.get()]);
                count.set(count.get() + 1);
                stream.write_all(answer.as_bytes()).await.unwrap();
            }
        };
        let request = Request::post("/version").body(b"{}".to_vec()).unwrap();
        tokio::select! {
            answer = client.request_text(request) => (answer, count.get()),
            () = serve => unreachable!(),
        }
    }

    /// An admission webhook may refuse with the code of a busy server.
    #[tokio::test]
    async fn a_refusal_is_repeated_only_if_the_server_says_after_how_long() {
        let (answer, count) = asked(&["429 Busy\r\nRetry-After: 0", "503 Busy\r\nRetry-After: 0", "200 OK"]).await;
        assert_eq!((answer.unwrap().as_str(), count), ("{}", 3));
        let (answer, count) = asked(&["503 Refused", "200 OK"]).await;
        assert_eq!((answer.is_err(), count), (true, 1));
    }
}
