//! Connects to a cluster: the one that the user has named, or else that of the environment.

use std::path::PathBuf;
use std::time::Duration;

use http::header::{RETRY_AFTER, USER_AGENT};
use http::{HeaderValue, Request, Response, StatusCode};
use kube::client::{AuthError, Body, ClientBuilder};
use kube::config::{InClusterError, KubeConfigOptions, Kubeconfig, KubeconfigError};
use kube::{Client, Config};
use tokio::runtime::Runtime;
use tower::BoxError;
use tower::util::MapErrLayer;

use super::cluster::Cluster;
use super::failure::Failure;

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
}

/// Why no cluster can be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectionError {
    #[error("cannot use the kubeconfig: {}", problem(.0))]
    Kubeconfig(#[from] KubeconfigError),
    #[error("the kubeconfig has no context {missing}: it has {known}")]
    NoContext { missing: String, known: String },
    #[error("cannot use the service account of this pod: {0}")]
    InCluster(#[from] InClusterError),
    #[error("cannot run {0}, with which the kubeconfig logs in: {1}")]
    Plugin(String, #[source] std::io::Error),
    #[error("cannot connect to the API server: {0}")]
    Client(#[source] Box<kube::Error>),
}

/// What is wrong with a kubeconfig, and what to do about it.
fn problem(error: &KubeconfigError) -> String {
    match error {
        KubeconfigError::CurrentContextNotSet => {
            "it has no current context: name one with --context, or run `kubectl config use-context`".to_owned()
        }
        KubeconfigError::ReadConfig(error, path) => {
            format!("{}: {error}: name another one with --kubeconfig or in KUBECONFIG", path.display())
        }
        other => other.to_string(),
    }
}

/// A cluster that does not respond.
#[derive(Debug, thiserror::Error)]
#[error("cannot reach {server}")]
struct Unreachable {
    server: String,
    source: BoxError,
}

/// A client whose errors name the server. `name` is that of the cluster, for people.
fn client(mut config: Config, name: &str) -> Result<Client, ConnectionError> {
    config.default_retry = false;
    let server = format!("{} ({name})", config.cluster_url);
    let plugin = config.auth_info.exec.as_ref().and_then(|exec| exec.command.clone()).unwrap_or_default();
    let builder = ClientBuilder::try_from(config).map_err(|error| match error {
        kube::Error::Auth(AuthError::AuthExecStart(error)) => ConnectionError::Plugin(plugin, error),
        other => ConnectionError::Client(Box::new(other)),
    })?;
    let named = move |error: BoxError| -> BoxError {
        if error.is::<kube::Error>() { error } else { Box::new(Unreachable { server: server.clone(), source: error }) }
    };
    Ok(repeating(builder.with_layer(&MapErrLayer::new(named)).build()))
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
    /// The configuration of the connection, and a name of the cluster for people.
    pub(crate) async fn open(&self) -> Result<(Config, String), ConnectionError> {
        let (mut config, name) = self.select().await?;
        if self.as_user.is_some() {
            config.auth_info.impersonate.clone_from(&self.as_user);
        }
        if !self.as_groups.is_empty() {
            config.auth_info.impersonate_groups = Some(self.as_groups.clone());
        }
        config.headers.push((USER_AGENT, HeaderValue::from_static(AGENT)));
        Ok((config, name))
    }

    async fn select(&self) -> Result<(Config, String), ConnectionError> {
        let error = match self.of_kubeconfig().await {
            Ok(found) => return Ok(found),
            Err(error) => error,
        };
        // If a cluster was named but cannot be used, no other one is used instead.
        if self.context.is_some() || self.kubeconfig.is_some() {
            return Err(error);
        }
        match Config::incluster() {
            Ok(config) => {
                let name = format!("cluster {}", config.cluster_url);
                Ok((config, name))
            }
            // This is not a pod, so the missing kubeconfig is the problem.
            Err(InClusterError::ReadEnvironmentVariable(_)) => Err(error),
            Err(error) => Err(error.into()),
        }
    }

    async fn of_kubeconfig(&self) -> Result<(Config, String), ConnectionError> {
        let kubeconfig = match &self.kubeconfig {
            Some(path) => Kubeconfig::read_from(path)?,
            None => of_environment()?,
        };
        let known: Vec<String> = kubeconfig.contexts.iter().map(|context| context.name.clone()).collect();
        let context = self.context.clone().or_else(|| kubeconfig.current_context.clone()).unwrap_or_default();
        let options = KubeConfigOptions { context: self.context.clone(), ..KubeConfigOptions::default() };
        match Config::from_custom_kubeconfig(kubeconfig, &options).await {
            Ok(config) => Ok((config, format!("context {context}"))),
            Err(KubeconfigError::LoadContext(missing)) => {
                let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
                Err(ConnectionError::NoContext { missing, known })
            }
            Err(error) => Err(error.into()),
        }
    }
}

/// The files in `KUBECONFIG` or, if there are none, the default one. Like `kubectl`, it skips those of the list that do not exist.
fn of_environment() -> Result<Kubeconfig, KubeconfigError> {
    let list = std::env::var_os("KUBECONFIG").unwrap_or_default();
    let there: Vec<PathBuf> = std::env::split_paths(&list).filter(|path| path.exists()).collect();
    if there.is_empty() {
        return Kubeconfig::read();
    }
    there.iter().try_fold(Kubeconfig::default(), |merged, path| merged.merge(Kubeconfig::read_from(path)?))
}

impl Connection {
    /// Runs `body` with a client for the selected cluster.
    pub(crate) fn run<T>(&self, body: impl AsyncFnOnce(Cluster) -> Result<T, Failure>) -> Result<T, Failure> {
        runtime()?.block_on(async {
            let (config, name) = self.open().await?;
            let client = client(config, &name)?;
            body(Cluster { client, name, installation: self.installation.clone() }).await
        })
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
        let connection = Connection { context: None, kubeconfig, as_user, as_groups, installation: String::new() };
        let (config, _) = connection.open().await.unwrap();
        assert_eq!(config.auth_info.impersonate.as_deref(), Some("jane"));
        assert_eq!(config.auth_info.impersonate_groups, Some(vec!["ops".to_owned()]));
    }

    /// Answers each request with the next of these heads, and returns how many were asked for when a client has its final answer.
    async fn asked(heads: &[&str]) -> (Result<String, kube::Error>, usize) {
        let _ = rustls::crypto::ring::default_provider().install_default();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = client(Config::new(format!("http://{}", listener.local_addr().unwrap()).parse().unwrap()), "c").unwrap();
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
