//! What the copy of a StatefulSet calls its pods and Services.

use std::collections::BTreeSet;

pub(super) struct Names<'a> {
    /// The original.
    pub(super) set: &'a str,
    /// Its governing Service.
    pub(super) governing: &'a str,
    /// Its other Services.
    pub(super) services: BTreeSet<String>,
    /// The copy, whose governing Service has the same name.
    pub(super) to: &'a str,
}

impl Names<'_> {
    /// The name of the copy's own version of an object: that of `redis-primary` is `copy-primary`.
    pub(super) fn own(&self, name: &str) -> String {
        match name.strip_prefix(self.set) {
            Some(rest) if rest.is_empty() || rest.starts_with('-') => format!("{}{rest}", self.to),
            _ => format!("{}-{name}", self.to),
        }
    }

    /// The name of the copy's own version of a Service. That of the governing one is taken.
    pub(super) fn service(&self, name: &str) -> String {
        let own = self.own(name);
        if own == self.to { format!("{own}-client") } else { own }
    }

    /// Replaces the names of pods and Services in a text, but not in longer names and in paths. A single word such as `redis` may be a program, so it is replaced
    /// only where a host must be: in `redis-0.redis` and `//redis`.
    pub(super) fn renamed(&self, text: &str) -> String {
        let is_of_name = |c: char| c.is_ascii_alphanumeric() || c == '-';
        let mut out = String::with_capacity(text.len());
        let mut pieces = text.split_inclusive(|c| !is_of_name(c)).peekable();
        while let Some(piece) = pieces.next() {
            let word = piece.trim_end_matches(|c| !is_of_name(c));
            let ordinal = word.strip_prefix(self.set).and_then(|rest| rest.strip_prefix('-'));
            let is_pod = ordinal.is_some_and(|n| !n.is_empty() && n.chars().all(|c| c.is_ascii_digit()));
            let is_in_host = |name: &str| name.ends_with(is_of_name) || name.ends_with([')', '}']);
            let is_host =
                out.strip_suffix('.').is_some_and(is_in_host) || ["//", "@", "host="].iter().any(|before| out.ends_with(before));
            let is_path = out.ends_with('/') && !out.ends_with("//");
            let is_named = is_host || word.contains('-') && !is_path && !out.ends_with("container: ");
            // `mysql-8.0` is a version.
            let is_version =
                piece.ends_with('.') && pieces.peek().is_some_and(|next| next.starts_with(|c: char| c.is_ascii_digit()));
            if is_pod && !is_path && !is_version {
                out.push_str(&self.own(word));
            } else if self.services.contains(word) && is_named {
                out.push_str(&self.service(word));
            } else if word == self.governing && !word.is_empty() && is_named {
                out.push_str(self.to);
            } else {
                out.push_str(word);
            }
            out.push_str(piece.get(word.len()..).unwrap_or_default());
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_of_the_originals_pods_and_services_are_replaced() {
        let services = ["etcd-client", "keys"].map(str::to_owned).into();
        let names = Names { set: "etcd", governing: "etcd", services, to: "copy" };
        for (text, expected) in [
            (
                "http://etcd-0.etcd:2380,http://etcd-12.etcd.shop.svc:2380",
                "http://copy-0.copy:2380,http://copy-12.copy.shop.svc:2380",
            ),
            ("$(POD_NAME).etcd", "$(POD_NAME).copy"),
            ("etcd --name my-etcd-0 --data-dir /var/lib/.etcd", "etcd --name my-etcd-0 --data-dir /var/lib/.etcd"),
            ("etcd-0.etcd-clients", "copy-0.etcd-clients"),
            ("gcomm://etcd, wget etcd-client/é keys", "gcomm://copy, wget copy-client/é keys"),
            ("http://keys:2379", "http://copy-keys:2379"),
            ("etcd-client --config /etc/etcd-client/a host=etcd", "copy-client --config /etc/etcd-client/a host=copy"),
            ("/opt/etcd-3.5.0/bin /data/etcd-0 etcd-3.5 //etcd-0", "/opt/etcd-3.5.0/bin /data/etcd-0 etcd-3.5 //copy-0"),
            ("", ""),
        ] {
            assert_eq!(names.renamed(text), expected);
        }
    }

    /// As charts do it.
    #[test]
    fn the_service_of_clients_may_be_named_like_the_set() {
        let names = Names { set: "redis", governing: "redis-headless", services: ["redis".to_owned()].into(), to: "copy" };
        assert_eq!(names.renamed("redis-0.redis-headless redis-headless redis://redis"), "copy-0.copy copy redis://copy-client");
    }
}
