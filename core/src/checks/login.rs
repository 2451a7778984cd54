//! Pods in which the hooks of a built-in policy can find no password.

use serde_json::Value;

use crate::kubernetes::{list, name_of, text};
use crate::recognition::Settings;

/// Whether the default user of Redis or Valkey has a password of which the server's container knows only the hash.
pub(super) fn has_only_password_hashes(set: &Value, container: &Value, settings: &Settings) -> bool {
    let has_rule = |user: &str, start: char| {
        let is_rule = |word: &str| word.strip_prefix(start).is_some_and(|rest| !rest.is_empty() && !rest.starts_with(['>', '/']));
        settings.after(user).iter().any(|rules| rules.split(' ').any(is_rule))
    };
    let is_password = |variable: &String| ["PASS", "PASSWORD", "PASSWORD_FILE", "AUTH"].iter().any(|end| variable.ends_with(end));
    // In an ACL rule, `#` precedes a hash and `>` a password.
    has_rule("user default ", '#')
        && !has_rule(" on ", '>')
        && !settings.variables().keys().any(is_password)
        && !mounts_another_secret(set, container, settings)
}

/// Whether the container mounts a Secret other than the one with its TLS key. That may have the password.
fn mounts_another_secret(set: &Value, container: &Value, settings: &Settings) -> bool {
    let volumes = list(set, "/spec/template/spec/volumes").iter();
    let secrets: Vec<&str> = volumes
        .filter(|volume| ["secret", "projected", "csi"].iter().any(|kind| volume.get(kind).is_some()))
        .map(name_of)
        .collect();
    let has_tls_key =
        |mount: &Value| settings.says(&format!("tls-key-file {}/", text(mount, "/mountPath").trim_end_matches('/')));
    list(container, "/volumeMounts").iter().any(|mount| secrets.contains(&name_of(mount)) && !has_tls_key(mount))
}
