//! Keeps the log filters of released versions working. They name modules that have since moved, most of them into other crates.

/// The released name of each moved module, and its present one.
const MOVED: [(&str, &str); 7] = [
    ("stateful_guardian::cluster", "guardian_cluster"),
    ("stateful_guardian::controller", "guardian_controller"),
    ("stateful_guardian::controller::exec", "guardian_cluster::runner"),
    ("stateful_guardian::webhook", "guardian_webhook"),
    ("stateful_guardian::server", "guardian_webhook::server"),
    ("stateful_guardian::ops::process", "stateful_guardian::servers"),
    ("stateful_guardian::ops::notify", "stateful_guardian::servers::notify"),
];

/// One part of a filter.
struct Directive<'a> {
    /// The prefix of the modules that it selects. It is empty for a bare level.
    target: &'a str,
    /// The fields and the level, such as `=debug`.
    selection: String,
}

impl<'a> Directive<'a> {
    fn parse(text: &'a str) -> Self {
        match text.find(['[', '=']).map(|end| text.split_at(end)) {
            Some((target, selection)) => Self { target, selection: selection.to_owned() },
            None => Self { target: "", selection: format!("={text}") },
        }
    }

    fn has_present_name(&self) -> bool {
        MOVED.iter().any(|(_, present)| self.target.starts_with(present))
    }

    /// What it says about one moved module, under the present name of that module.
    fn for_module(&self, released: &str, present: &str) -> Option<String> {
        let module = if self.has_present_name() { present } else { released };
        let below = if module.starts_with(self.target) { "" } else { self.target.strip_prefix(module)? };
        Some(format!("{present}{below}{}", self.selection))
    }
}

/// The filter with further directives, so that both names of a module select its events.
pub(super) fn with_moved_modules(filter: &str) -> String {
    let mut directives: Vec<Directive<'_>> = filter.split(',').map(Directive::parse).collect();
    // Of two directives for one target the later one counts, so the more specific one comes later.
    directives.sort_by_key(|directive| (directive.has_present_name(), directive.target.len()));
    let mut parts = vec![filter.to_owned()];
    for (released, present) in MOVED {
        // A module must not inherit the level of the one that it has moved into.
        parts.push(format!("{present}=off"));
        parts.extend(directives.iter().filter_map(|directive| directive.for_module(released, present)));
    }
    parts.join(",")
}

#[cfg(test)]
mod tests {
    use tracing::Level;
    use tracing_subscriber::EnvFilter;
    use tracing_subscriber::filter::Targets;

    use super::with_moved_modules;

    fn most_verbose(filter: &str, module: &str) -> Option<Level> {
        // The log's own parser has to accept the filter, and decides between directives for the same target.
        let targets: Targets = EnvFilter::try_new(filter).unwrap().to_string().parse().unwrap();
        let levels = [Level::TRACE, Level::DEBUG, Level::INFO, Level::WARN, Level::ERROR];
        levels.into_iter().find(|level| targets.would_enable(module, level))
    }

    #[test]
    fn a_released_filter_selects_the_same_events() {
        let modules = [
            ("stateful_guardian::cluster::watch", "guardian_cluster::watch"),
            ("stateful_guardian::controller::lease", "guardian_controller::lease"),
            ("stateful_guardian::controller::exec::session", "guardian_cluster::runner::session"),
            ("stateful_guardian::webhook::store::leases", "guardian_webhook::store::leases"),
            ("stateful_guardian::server::tls", "guardian_webhook::server::tls"),
            ("stateful_guardian::ops::process::certs", "stateful_guardian::servers::certs"),
            ("stateful_guardian::ops::notify", "stateful_guardian::servers::notify"),
            ("kube_client::client", "kube_client::client"),
        ];
        for filter in [
            "info",
            "warn,kube=debug",
            "stateful_guardian=debug",
            "stateful_guardian::controller::exec=trace",
            "stateful_guardian::controller=off,stateful=debug,warn",
            "info,stateful_guardian::webhook=trace,stateful_guardian::cluster=error",
            "stateful_guardian::server=debug,stateful_guardian::webhook::store=warn",
            "stateful_guardian::ops::process=trace,stateful_guardian::ops=warn",
            "info,guardian=trace",
        ] {
            for (released, present) in modules {
                assert_eq!(
                    most_verbose(&with_moved_modules(filter), present),
                    most_verbose(filter, released),
                    "{filter}: {present}"
                );
            }
        }
    }

    #[test]
    fn a_filter_may_name_a_module_as_the_log_shows_it() {
        let filter = with_moved_modules("guardian_webhook=debug,stateful_guardian=warn");
        assert_eq!(most_verbose(&filter, "guardian_webhook::server::tls"), Some(Level::DEBUG));
        assert_eq!(most_verbose(&filter, "guardian_controller::lease"), Some(Level::WARN));
    }
}
