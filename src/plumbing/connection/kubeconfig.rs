//! Reads the server, the proxy and the user of a context, where necessary correcting kube's reading to that of kubectl.

use std::path::{Path, PathBuf};

use kube::Config;
use kube::config::{AuthInfo, KubeConfigOptions, Kubeconfig, KubeconfigError};

use super::login::{Login, Source};
use super::oidc::Oidc;
use super::proxy;
use super::transport::{Patience, TransportError};
use crate::plumbing::cluster::ClusterTitle;

/// Why a kubeconfig cannot be used. No message repeats a value of the file, which may be a credential.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Unusable {
    #[error("cannot use the kubeconfig: {0}")]
    Invalid(String),
    #[error("the kubeconfig has no context {missing}: it has {known}")]
    NoContext { missing: String, known: String },
    #[error(transparent)]
    Proxy(#[from] TransportError),
}

/// The login of a context, by default the current one. Without `file`, the environment names the files.
pub(super) async fn login(file: Option<&Path>, context: Option<&str>, patience: Patience) -> Result<Login, Unusable> {
    let files = file.map_or_else(files_of_environment, |file| vec![file.to_owned()]);
    let merge =
        |merged: Kubeconfig, file: &PathBuf| merged.merge(read(file)?).map_err(|error| Unusable::Invalid(error.to_string()));
    let mut kubeconfig = files.iter().try_fold(Kubeconfig::default(), merge)?;
    let name = context.map(str::to_owned).or_else(|| kubeconfig.current_context.clone()).ok_or_else(|| {
        Unusable::Invalid("it has no current context: name one with --context, or run `kubectl config use-context`".to_owned())
    })?;
    let Some(context) = kubeconfig.contexts.iter().find(|context| context.name == name).and_then(|named| named.context.clone())
    else {
        let known = Vec::from_iter(kubeconfig.contexts.iter().map(|context| context.name.as_str())).join(", ");
        return Err(Unusable::NoContext { missing: name, known: if known.is_empty() { "none".to_owned() } else { known } });
    };
    let cluster = kubeconfig.clusters.iter_mut().find(|cluster| cluster.name == context.cluster);
    // With any proxy in the kubeconfig, kube neither reads the variables nor rejects them.
    let own_proxy = cluster.and_then(|named| named.cluster.as_mut()?.proxy_url.replace("unused".to_owned()));
    let options = KubeConfigOptions { context: Some(name.clone()), ..KubeConfigOptions::default() };
    let mut config =
        Config::from_custom_kubeconfig(kubeconfig, &options).await.map_err(|error| Unusable::Invalid(error.to_string()))?;
    if config.cluster_url.scheme().is_none() {
        return Err(Unusable::Invalid(format!("the server of cluster {} has to begin with https://", context.cluster)));
    }
    let proxy = own_proxy.clone().or_else(|| proxy::of_environment(&config.cluster_url));
    config.proxy_url = proxy.map(|url| proxy::parse(&url).ok_or(TransportError::Proxy)).transpose()?;
    if let Some(shown) = config.auth_info.exec.as_mut().and_then(|exec| exec.cluster.as_mut()) {
        shown.proxy_url = own_proxy;
    }
    let source = take_source(&mut config.auth_info, &files, &context.user.unwrap_or_default());
    Ok(Login { config, name: ClusterTitle::Context(name), source, patience })
}

/// Takes out of a user what gives credentials that change.
fn take_source(info: &mut AuthInfo, files: &[PathBuf], user: &str) -> Option<Source> {
    let (exec, file) = (info.exec.take(), info.token_file.take());
    if info.auth_provider.take_if(|provider| provider.name == "oidc").is_some() {
        return Oidc::find(files, user).map(Source::Oidc);
    }
    // Like kubectl, it runs no plugin for a user who has other credentials.
    let has_others =
        info.client_key.is_some() || info.client_key_data.is_some() || info.token.is_some() || info.password.is_some();
    let plugin = exec.filter(|_| !has_others).map(|exec| Source::Plugin(Box::new(exec)));
    file.map(|file| Source::File(file.into())).or(plugin)
}

/// One file. An empty value counts as a missing one.
fn read(file: &Path) -> Result<Kubeconfig, Unusable> {
    let mut kubeconfig = Kubeconfig::read_from(file).map_err(|error| {
        Unusable::Invalid(match error {
            KubeconfigError::ReadConfig(error, _) => {
                format!("{}: {error}: name another one with --kubeconfig or in KUBECONFIG", file.display())
            }
            // The parser's message shows the lines around the mistake.
            KubeconfigError::Parse(error) => {
                let place = error.location().map(|at| format!(" near line {}", at.line())).unwrap_or_default();
                format!("{} has invalid YAML, a repeated key or a value of the wrong type{place}", file.display())
            }
            other => other.to_string(),
        })
    })?;
    let mut texts = vec![&mut kubeconfig.current_context];
    for cluster in kubeconfig.clusters.iter_mut().filter_map(|named| named.cluster.as_mut()) {
        texts.extend([&mut cluster.certificate_authority_data, &mut cluster.proxy_url, &mut cluster.tls_server_name]);
    }
    for user in kubeconfig.auth_infos.iter_mut().filter_map(|named| named.auth_info.as_mut()) {
        texts.push(&mut user.client_certificate_data);
    }
    for text in texts {
        text.take_if(|text| text.is_empty());
    }
    Ok(kubeconfig)
}

/// The files in `KUBECONFIG` or, if there are none, the default one. Like `kubectl`, it skips those of the list that do not exist.
fn files_of_environment() -> Vec<PathBuf> {
    let list = std::env::var_os("KUBECONFIG").unwrap_or_default();
    let named: Vec<PathBuf> = std::env::split_paths(&list).filter(|path| !path.as_os_str().is_empty()).collect();
    let there: Vec<PathBuf> = named.iter().filter(|path| path.exists()).cloned().collect();
    let default = || std::env::home_dir().unwrap_or_default().join(".kube/config");
    // The error then names the first file.
    if there.is_empty() { vec![named.into_iter().next().unwrap_or_else(default)] } else { there }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a command says that uses this server and this user, or `None` if it gets a client.
    async fn problem(server: &str, user: &str) -> Option<String> {
        let _ = guardian_cluster::tls::provider().install_default();
        let folder = tempfile::tempdir().unwrap();
        let cluster = format!("clusters: [{{name: k, cluster: {{server: '{server}', certificate-authority-data: ''}}}}]");
        let context = "current-context: c\ncontexts: [{name: c, context: {cluster: k, user: u}}]";
        std::fs::write(folder.path().join("config"), format!("{context}\n{cluster}\nusers:\n- name: u\n  user:\n    {user}\n"))
            .unwrap();
        std::fs::write(folder.path().join("token"), "SECRET\n").unwrap();
        match login(Some(&folder.path().join("config")), None, Patience::COMMAND).await {
            Ok(login) => login.client().await.err().map(|error| error.to_string()),
            Err(error) => Some(error.to_string()),
        }
    }

    #[tokio::test]
    async fn a_mistake_gets_a_message_without_the_credential() {
        for (server, user, expected) in [
            ("https://api", "tokenFile: token", None),
            ("https://api", "tokenFile: missing", Some("cannot read the token")),
            ("https://api", "token: SECRET\n   misplaced: key", Some("near line")),
            ("https://api", "token: SECRET\n    token: SECRET", Some("repeated key")),
            ("https://api", "token: \"SECRET\\n\"", Some("line break")),
            ("api:6443", "token: SECRET", Some("has to begin with https://")),
        ] {
            let said = problem(server, user).await;
            assert_eq!(said.is_some(), expected.is_some(), "{user}: {said:?}");
            assert!(said.iter().zip(expected).all(|(said, words)| said.contains(words) && !said.contains("SECRET")), "{said:?}");
        }
    }
}
