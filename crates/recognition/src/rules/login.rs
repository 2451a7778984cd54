//! Pods in which the hooks of a built-in policy can find no password.

use guardian_objects::{Container, Mount, StatefulSet, Volume};

use crate::Settings;

/// Whether the default user of Redis or Valkey has a password of which the server's container knows only the hash.
pub(super) fn has_only_password_hashes(set: &StatefulSet, container: &Container, settings: &Settings) -> bool {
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
fn mounts_another_secret(set: &StatefulSet, container: &Container, settings: &Settings) -> bool {
    let may_be_secret = |volume: &&Volume| volume.kinds().any(|kind| ["secret", "projected", "csi"].contains(&kind));
    let secrets: Vec<&str> = set.pod_spec().volumes().iter().filter(may_be_secret).map(Volume::name).collect();
    let has_tls_key = |mount: &Mount| settings.says(&format!("tls-key-file {}/", mount.path().trim_end_matches('/')));
    container.mounts().iter().any(|mount| secrets.contains(&mount.volume()) && !has_tls_key(mount))
}

/// Whether the image of MySQL or MariaDB makes up the password of root, and no variable has another login.
pub(super) fn has_only_unknown_root(settings: &Settings) -> bool {
    let (random, others): (Vec<_>, Vec<_>) =
        settings.variables().iter().partition(|(name, _)| name.ends_with("_RANDOM_ROOT_PASSWORD"));
    let is_password = |name: &str| ["PASSWORD", "PASSWORD_FILE", "_PWD"].iter().any(|end| name.ends_with(end));
    settings.is_complete()
        && random.iter().any(|(_, value)| !value.is_empty())
        && !others.iter().any(|(name, _)| is_password(name))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_random_root_password_needs_another_login() {
        for (names, is_reported) in [
            (&["MYSQL_RANDOM_ROOT_PASSWORD"][..], true),
            (&["MARIADB_RANDOM_ROOT_PASSWORD", "MARIADB_USER", "MARIADB_PASSWORD"], false),
            (&["MYSQL_ROOT_PASSWORD"], false),
            (&[], false),
        ] {
            let env: Vec<_> = names.iter().map(|name| json!({"name": name, "value": "yes"})).collect();
            let set = StatefulSet::from_json(json!({"spec": {"template": {"spec": {"containers": [{"env": env}]}}}}));
            let settings = Settings::of(&set, &set.pod_spec().containers()[0], &[]);
            assert_eq!(has_only_unknown_root(&settings), is_reported, "{names:?}");
        }
    }
}
