//! The flags of the long-running commands.

use std::net::SocketAddr;

use tracing_subscriber::filter::LevelFilter;

use crate::plumbing::connection::Connection;
use crate::servers::Process;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ProcessFlags {
    /// Address for /healthz, /readyz and /metrics (HTTP)
    #[arg(long, default_value = "[::]:8080", value_name = "ADDRESS")]
    probe_listen: SocketAddr,
    /// Log level (error, warn, info, debug, trace), or a filter by module
    #[arg(long, env = "GUARDIAN_LOG", default_value = "info", value_name = "FILTER", value_parser = filter)]
    log: String,
}

impl ProcessFlags {
    pub(in crate::cli) fn process<'a>(&'a self, connection: &'a Connection) -> Process<'a> {
        Process { connection, probe_listen: self.probe_listen, log: &self.log }
    }
}

/// The parser of filters takes every unknown word for the name of a module, and then nothing else is logged.
fn filter(text: &str) -> Result<String, String> {
    let text = text.replace("warning", "warn");
    let is_known = |part: &str| part.contains('=') || (!part.is_empty() && part.parse::<LevelFilter>().is_ok());
    let wrong = "write error, warn, info, debug or trace, or a filter such as info,kube=debug";
    if text.split(',').all(is_known) { Ok(text) } else { Err(wrong.to_owned()) }
}

#[cfg(test)]
mod tests {
    use super::filter;

    #[test]
    fn a_misspelt_level_is_an_error_instead_of_an_empty_log() {
        for (text, expected) in [("INFO", Some("INFO")), ("warning", Some("warn")), ("info,kube=debug", Some("info,kube=debug"))]
        {
            assert_eq!(filter(text).ok().as_deref(), expected, "{text}");
        }
        for wrong in ["debg", "verbose", "", "info,"] {
            assert!(filter(wrong).is_err(), "{wrong}");
        }
    }
}
