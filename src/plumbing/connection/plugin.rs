//! Runs the credential plugin of a kubeconfig (`exec`).
//!
//! kube would run it three times for each client, and never again for a certificate, or for a token that the API server has rejected.

use std::io::{self, IsTerminal as _};
use std::process::Stdio;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use jiff::Timestamp;
use kube::config::{AuthInfo, ExecConfig, ExecInteractiveMode};
use serde::Deserialize;
use serde_json::json;
use tokio::process::Command;

/// Why a plugin has given no credentials. It never has what the plugin has printed on standard output.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PluginError {
    #[error("cannot run {plugin}, with which the kubeconfig logs in: {cause}{hint}")]
    NotStarted { plugin: String, cause: io::Error, hint: String },
    #[error("{0}, with which the kubeconfig logs in, has failed ({1})")]
    Failed(String, std::process::ExitStatus),
    #[error("{0}, with which the kubeconfig logs in, has printed no ExecCredential with a token or a certificate")]
    NoCredentials(String),
}

#[derive(Deserialize)]
struct ExecCredential {
    status: Status,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    expiration_timestamp: Option<Timestamp>,
    token: Option<String>,
    client_certificate_data: Option<String>,
    client_key_data: Option<String>,
}

/// Puts the plugin's credentials into `user`, and returns when they expire.
pub(super) async fn log_in(exec: &ExecConfig, user: &mut AuthInfo) -> Result<Option<Timestamp>, PluginError> {
    let plugin = exec.command.clone().unwrap_or_default();
    // Standard input may have the manifests for the command.
    let interactive = exec.interactive_mode != Some(ExecInteractiveMode::Never) && io::stdin().is_terminal();
    let mut spec = json!({"interactive": interactive});
    json_patch::merge(&mut spec, &json!({"cluster": exec.cluster}));
    let request = json!({"apiVersion": exec.api_version, "kind": "ExecCredential", "spec": spec});
    let variables = exec.env.iter().flatten().filter_map(|variable| variable.get("name").zip(variable.get("value")));
    let mut command = Command::new(&plugin);
    command.args(exec.args.iter().flatten()).envs(variables).env("KUBERNETES_EXEC_INFO", request.to_string());
    command.stdin(if interactive { Stdio::inherit() } else { Stdio::null() }).stdout(Stdio::piped()).kill_on_drop(true);
    let ended = async { command.spawn()?.wait_with_output().await }.await.map_err(|cause| {
        let hint = exec.install_hint.as_ref().map(|hint| format!("\n{hint}")).unwrap_or_default();
        PluginError::NotStarted { plugin: plugin.clone(), cause, hint }
    })?;
    if !ended.status.success() {
        return Err(PluginError::Failed(plugin, ended.status));
    }
    let status = serde_saphyr::from_slice(&ended.stdout).ok().map(|printed: ExecCredential| printed.status);
    let is_whole =
        |status: &Status| status.token.is_some() || status.client_certificate_data.is_some() && status.client_key_data.is_some();
    let status = status.filter(is_whole).ok_or(PluginError::NoCredentials(plugin))?;
    user.token = status.token.filter(|token| !token.is_empty()).map(Into::into);
    if let Some((certificate, key)) =
        status.client_certificate_data.zip(status.client_key_data).filter(|(pem, _)| !pem.is_empty())
    {
        user.client_certificate_data = Some(BASE64_STANDARD.encode(certificate));
        user.client_key_data = Some(BASE64_STANDARD.encode(key).into());
    }
    Ok(status.expiration_timestamp)
}
