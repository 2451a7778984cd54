//! Refreshes the ID token of a kubeconfig's `auth-provider: oidc`, and stores the new tokens in that file, as kubectl does.
//!
//! kube's own refresh knows no proxy and no `idp-certificate-authority`, and stores nothing. Many issuers accept a refresh token only
//! once, so it would lock kubectl out.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use guardian_cluster::errors;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{Request, Uri, request};
use http_body_util::BodyExt as _;
use jiff::Timestamp;
use kube::Config;
use kube::config::Kubeconfig;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use serde_json::Value;

use super::proxy;
use super::transport::{self, Patience};

const ID_TOKEN: &str = "id-token";
const REFRESH_TOKEN: &str = "refresh-token";

/// A user of the kubeconfig.
#[derive(Debug)]
pub(super) struct Oidc {
    name: String,
    /// The file that defines the user.
    file: PathBuf,
    /// The provider's `config`, as the file had it when it was last read.
    stored: BTreeMap<String, String>,
    /// The same with the newest tokens. It differs only if the file cannot be written.
    settings: BTreeMap<String, String>,
}

impl Oidc {
    /// The user with this name, if the first of these files that defines it uses the provider.
    pub(super) fn find(files: &[PathBuf], name: &str) -> Option<Self> {
        let (file, stored) = files.iter().find_map(|file| Some((file.clone(), read(file, name)?)))?;
        stored.map(|stored| Self { name: name.to_owned(), file, settings: stored.clone(), stored })
    }

    /// An ID token that is valid at this time, with its expiry. `is_rejected`: the API server has refused the one that was returned last.
    pub(super) async fn token(&mut self, at: Timestamp, is_rejected: bool) -> Result<(String, Option<Timestamp>), String> {
        let rejected = self.settings.get(ID_TOKEN).filter(|_| is_rejected).cloned();
        // kubectl may have used the refresh token meanwhile.
        if let Some(stored) = read(&self.file, &self.name).flatten().filter(|stored| *stored != self.stored) {
            (self.settings, self.stored) = (stored.clone(), stored);
        }
        let is_valid = |token: &&String| Some(*token) != rejected.as_ref() && expiry(token).is_none_or(|expiry| at < expiry);
        let token = match self.settings.get(ID_TOKEN).filter(|token| !token.is_empty()).filter(is_valid) {
            Some(token) => token.clone(),
            None => {
                self.refresh().await.map_err(|why| format!("the OIDC token of user {} cannot be renewed: {why}", self.name))?
            }
        };
        let expiry = expiry(&token);
        Ok((token, expiry))
    }

    async fn refresh(&mut self) -> Result<String, String> {
        let setting = |key| self.settings.get(key).ok_or_else(|| format!("the kubeconfig has no {key}, so log in again"));
        let (refresh_token, client) = (setting(REFRESH_TOKEN)?, setting("client-id")?);
        let discovery = format!("{}/.well-known/openid-configuration", setting("idp-issuer-url")?.trim_end_matches('/'));
        let issuer = self.ask(&discovery, Request::get("/"), String::new()).await?;
        let endpoint = issuer.get("token_endpoint").and_then(Value::as_str).ok_or("the issuer names no token_endpoint")?;
        let secret = self.settings.get("client-secret").filter(|secret| !secret.is_empty());
        let grant = [("grant_type", "refresh_token"), ("refresh_token", refresh_token)];
        let post = || Request::post("/").header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        // Issuers differ in where they expect the client's credentials.
        let escaped = |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
        let basic = BASE64_STANDARD.encode(format!("{}:{}", escaped(client), escaped(secret.map_or("", String::as_str))));
        let mut answer = self.ask(endpoint, post().header(AUTHORIZATION, format!("Basic {basic}")), form(grant)).await;
        if answer.is_err() {
            let own = [("client_id", client.as_str())].into_iter().chain(secret.map(|secret| ("client_secret", secret.as_str())));
            answer = self.ask(endpoint, post(), form(grant.into_iter().chain(own))).await;
        }
        let answer = answer?;
        for (key, field) in [(ID_TOKEN, "id_token"), (REFRESH_TOKEN, "refresh_token")] {
            let token = answer.get(field).and_then(Value::as_str).filter(|token| !token.is_empty());
            self.settings.extend(token.map(|token| (key.to_owned(), token.to_owned())));
        }
        if let Err(error) = self.store() {
            say!(
                "Warning: the new OIDC tokens are not stored in {}, so you may have to log in again: {error}",
                self.file.display()
            );
        }
        Ok(answer.get("id_token").and_then(Value::as_str).ok_or("the issuer has sent no id_token")?.to_owned())
    }

    /// Sends one request to the issuer, and returns the JSON of a successful response.
    async fn ask(&self, url: &str, request: request::Builder, body: String) -> Result<Value, String> {
        let invalid = || format!("{url} is not a valid address");
        let uri: Uri = url.parse().map_err(|_| invalid())?;
        let (scheme, authority) = uri.scheme().zip(uri.authority()).ok_or_else(invalid)?;
        let mut config = Config::new(format!("{scheme}://{authority}").parse().map_err(|_| invalid())?);
        config.proxy_url = proxy::of_environment(&uri).and_then(|proxy| proxy::parse(&proxy));
        config.root_cert = self.authorities()?;
        let client = transport::client(&config, "the issuer", Patience::COMMAND).map_err(|error| errors::chain(&error))?;
        let path = uri.path_and_query().map_or("/", |path| path.as_str());
        let request = request.uri(path).body(body.into_bytes().into()).map_err(|_| invalid())?;
        let (head, body) = client.send(request).await.map_err(|error| errors::chain(&error))?.into_parts();
        let body = body.collect().await.map_err(|error| errors::chain(&error))?.to_bytes();
        let answer: Value = serde_json::from_slice(&body).unwrap_or_default();
        if head.status.is_success() {
            return Ok(answer);
        }
        // Only the code is shown, because a description may repeat the token.
        let code = answer.get("error").and_then(Value::as_str).map(|code| format!(" ({code:.40})")).unwrap_or_default();
        Err(format!("{url} has responded with {}{code}, so log in again", head.status))
    }

    /// The issuer's certificate authorities. Without any, those of the system are trusted.
    fn authorities(&self) -> Result<Option<Vec<Vec<u8>>>, String> {
        let setting = |key| self.settings.get(key).filter(|value| !value.is_empty());
        let pem = match (setting("idp-certificate-authority-data"), setting("idp-certificate-authority")) {
            (Some(data), _) => {
                BASE64_STANDARD.decode(data).map_err(|error| format!("idp-certificate-authority-data: {error}"))?
            }
            (None, Some(path)) => fs::read(path).map_err(|error| format!("{path}: {error}"))?,
            (None, None) => return Ok(None),
        };
        Ok(Some(CertificateDer::pem_slice_iter(&pem).flatten().map(|certificate| certificate.to_vec()).collect()))
    }

    /// Replaces the tokens in the text of the file, so that everything else in it stays as it is.
    fn store(&mut self) -> io::Result<()> {
        let file = fs::canonicalize(&self.file)?;
        let mut text = fs::read_to_string(&file)?;
        for key in [ID_TOKEN, REFRESH_TOKEN] {
            let Some((old, new)) = self.stored.get(key).zip(self.settings.get(key)) else { continue };
            if !old.is_empty() && old != new {
                text = with_value(&text, key, old, new).ok_or_else(|| io::Error::other(format!("its {key} was not found")))?;
            }
        }
        let mut written = tempfile::NamedTempFile::new_in(file.parent().unwrap_or(Path::new("/")))?;
        written.write_all(text.as_bytes())?;
        let (old, new) = (fs::metadata(&file)?, written.as_file().metadata()?);
        // Under sudo, the file would otherwise become root's.
        if old.uid() != new.uid() {
            fchown(written.as_file(), Some(old.uid()), Some(old.gid()))?;
        }
        written.as_file().set_permissions(old.permissions())?;
        written.as_file().sync_all()?;
        written.persist(&file)?;
        self.stored = read(&self.file, &self.name).flatten().unwrap_or_default();
        Ok(())
    }
}

/// The settings of the provider. The outer `None` means that the file has no such user, and the inner one that it logs in otherwise.
fn read(file: &Path, name: &str) -> Option<Option<BTreeMap<String, String>>> {
    let user = Kubeconfig::read_from(file).ok()?.auth_infos.into_iter().find(|user| user.name == name)?;
    let provider = user.auth_info.and_then(|info| info.auth_provider).filter(|provider| provider.name == "oidc");
    Some(provider.map(|provider| provider.config.into_iter().collect()))
}

/// Replaces `old` wherever it is the value of this key, in YAML or JSON.
fn with_value(text: &str, key: &str, old: &str, new: &str) -> Option<String> {
    let is_quote = |c: char| c == '"' || c == '\'';
    let (mut changed, mut done) = (String::new(), 0);
    for (at, _) in text.match_indices(old) {
        let (before, after) = (text.get(..at)?, text.get(at + old.len()..)?);
        let is_named = before.trim_end_matches(|c: char| is_quote(c) || c == ':' || c.is_whitespace()).ends_with(key);
        if is_named && after.chars().next().is_none_or(|c| is_quote(c) || c.is_whitespace() || c == ',' || c == '}') {
            // The new value is written in double quotes, in place of any that the old one had.
            let quote = usize::from(before.ends_with(is_quote));
            changed.extend([text.get(done..at - quote)?, &Value::from(new).to_string()]);
            done = at + old.len() + quote;
        }
    }
    (done > 0).then(|| changed + text.get(done..).unwrap_or_default())
}

fn form<'a>(fields: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish()
}

/// The claim `exp` of a JSON Web Token. The API server checks its signature.
fn expiry(token: &str) -> Option<Timestamp> {
    let claims = BASE64_URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?.trim_end_matches('=')).ok()?;
    Timestamp::from_second(serde_json::from_slice::<Value>(&claims).ok()?.get("exp")?.as_i64()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_value_of_the_key_is_replaced() {
        for (text, expected) in [
            ("# r1\nrefresh-token: r1\nname: r1\n", Some("# r1\nrefresh-token: \"r: 2\"\nname: r1\n")),
            ("{refresh-token: 'r1', a: b}", Some("{refresh-token: \"r: 2\", a: b}")),
            (r#"{"refresh-token":"r1"}"#, Some(r#"{"refresh-token":"r: 2"}"#)),
            ("refresh-token: r12\n", None),
        ] {
            assert_eq!(with_value(text, REFRESH_TOKEN, "r1", "r: 2").as_deref(), expected);
        }
    }
}
