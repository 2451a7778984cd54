//! Chooses the proxy for a server by the rules of kubectl, which are those of Go.
//!
//! kube and hyper have rules of their own: kube compares `NO_PROXY` with the proxy instead of the server, and hyper knows no ports in it.

use std::net::IpAddr;

use http::Uri;
use http::uri::Authority;
use ipnet::IpNet;

/// The proxy that the variables of this process name for a server.
pub(crate) fn of_environment(server: &Uri) -> Option<String> {
    choose(server, |name| std::env::var(name).ok())
}

/// The URL of a proxy, which may lack its scheme, and may have `@` in its credentials. Without a host and a valid port, parts of a password
/// could be taken for them, and be shown.
pub(crate) fn parse(text: &str) -> Option<Uri> {
    let (scheme, rest) = text.trim().split_once("://").unwrap_or(("http", text.trim()));
    let (credentials, address) = rest
        .rsplit_once('@')
        .map_or((String::new(), rest), |(credentials, address)| (format!("{}@", credentials.replace('@', "%40")), address));
    let address: Authority = address.trim_end_matches('/').parse().ok()?;
    let url: Uri = format!("{}://{credentials}{address}", scheme.to_lowercase()).parse().ok()?;
    let has_valid_port = address.as_str() == address.host() || address.port().is_some();
    (has_valid_port && url.host() == Some(address.host()) && url.port() == address.port()).then_some(url)
}

fn choose(server: &Uri, variable: impl Fn(&str) -> Option<String>) -> Option<String> {
    let either =
        |name: &str| [name, &name.to_lowercase()].into_iter().find_map(|name| variable(name).filter(|it| !it.is_empty()));
    let (name, default_port) = if server.scheme_str() == Some("http") { ("HTTP_PROXY", 80) } else { ("HTTPS_PROXY", 443) };
    let (host, port) = (server.host()?.trim_matches(['[', ']']).to_lowercase(), server.port_u16().unwrap_or(default_port));
    let is_local = host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback());
    let exempt = either("NO_PROXY").unwrap_or_default().to_lowercase();
    let is_exempt = exempt.split(',').map(str::trim).any(|entry| exempts(entry, &host, port));
    either(name).filter(|_| !is_local && !is_exempt)
}

/// Whether an entry of `NO_PROXY` names this host and port. No name is resolved, so a CIDR exempts only a server that is written as an address.
fn exempts(entry: &str, host: &str, port: u16) -> bool {
    let address = host.parse::<IpAddr>().ok();
    if let Ok(network) = entry.parse::<IpNet>() {
        return address.is_some_and(|address| network.contains(&address));
    }
    let with_port = entry.rsplit_once(':').filter(|_| entry.parse::<IpAddr>().is_err());
    let (name, fits) = with_port.map_or((entry, true), |(name, own)| (name, own.parse() == Ok(port)));
    let is_named = match (name.trim_matches(['[', ']']).parse::<IpAddr>(), name.trim_start_matches('*')) {
        (Ok(named), _) => address == Some(named),
        (_, "") => entry == "*",
        _ if address.is_some() => false,
        // A leading dot means only the subdomains.
        (_, domain) if domain.starts_with('.') => host.ends_with(domain),
        _ => host == name || host.ends_with(&format!(".{name}")),
    };
    fits && is_named
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(server: &str, variables: &[(&str, &str)]) -> Option<String> {
        let variable = |wanted: &str| variables.iter().find(|(name, _)| *name == wanted).map(|(_, value)| (*value).to_owned());
        choose(&server.parse().unwrap(), variable)
    }

    #[test]
    fn no_proxy_names_hosts_domains_networks_and_ports() {
        for (server, exempt, is_direct) in [
            ("https://10.1.2.3:6443", "", false),
            ("https://10.1.2.3:6443", "*", true),
            ("https://10.1.2.3:6443", "example.com, 10.0.0.0/8", true),
            ("https://10.1.2.3:6443", "10.2.0.0/16,.3,,", false),
            ("https://10.1.2.3:6443", "10.1.2.3:6443", true),
            ("https://10.1.2.3:6443", "10.1.2.3:443", false),
            ("https://[fd00::1]", "fd00::/8", true),
            ("https://[fd00::1]", "fd00::1", true),
            ("https://[fd00::1]", "[fd00::1]:443", true),
            ("https://API.example.com", "Example.com", true),
            ("https://api.example.com", "*.example.com:443", true),
            ("https://example.com", ".example.com", false),
            ("https://myexample.com", "example.com", false),
            ("https://localhost:6443", "", true),
            ("https://127.0.0.2", "", true),
        ] {
            let proxy = chosen(server, &[("HTTPS_PROXY", "proxy:3128"), ("no_proxy", exempt)]);
            assert_eq!(proxy.is_none(), is_direct, "{server} with {exempt}");
        }
    }

    #[test]
    fn no_part_of_a_password_becomes_the_address() {
        for (text, expected) in [
            ("proxy:3128/", Some("http://proxy:3128/")),
            ("socks5://jane@corp:p@ss@[fd00::1]", Some("socks5://jane%40corp:p%40ss@[fd00::1]/")),
            ("http://jane:pa/ss@proxy", None),
            ("http://jane:password", None),
        ] {
            assert_eq!(parse(text).map(|url| url.to_string()).as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn the_scheme_chooses_the_variable_and_an_empty_one_does_not_count() {
        let variables = [("HTTPS_PROXY", ""), ("https_proxy", "secure"), ("HTTP_PROXY", "plain"), ("ALL_PROXY", "all")];
        assert_eq!(chosen("https://api", &variables).as_deref(), Some("secure"));
        assert_eq!(chosen("http://api", &variables).as_deref(), Some("plain"));
        assert_eq!(chosen("https://api", &variables[2..]), None);
    }
}
