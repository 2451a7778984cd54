//! `guardian install`: prints the manifests of the guardian itself.

use ipnet::IpNet;

use super::flags::image;
use super::flags::network::NetworkFlags;
use super::flags::target::new_name;
use super::output::print_manifests;
use crate::ops::install;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Print the manifests that install or upgrade the guardian
///
/// Needs no cluster, and changes nothing: review the output, and apply or commit it. It is the kustomize base of this version, with
/// your image and namespace. For cert-manager, monitoring or a private registry, use the Helm chart or an overlay.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian install | kubectl apply -f -
  guardian install --network-policies | kubectl apply -f -
  guardian install --image registry.example.com/stateful-guardian:0.5.0 -n guardian > guardian.yaml")]
pub(super) struct Args {
    /// The guardian's image, as the nodes can pull it (default: the one that was published with this command)
    #[arg(long, value_parser = image)]
    image: Option<String>,
    /// The guardian's own namespace (default: that of --installation)
    #[arg(short, long, value_parser = new_name)]
    namespace: Option<String>,
    /// The Secret in the guardian's namespace that has the `url` for notifications (default: notify)
    #[arg(long, value_name = "NAME", value_parser = new_name)]
    notify_secret: Option<String>,
    #[command(flatten)]
    network: NetworkFlags,
    /// Admit only the API servers to the webhook: their address ranges, or `konnectivity`. The pods `konnectivity-agent` in
    /// kube-system are always admitted. A missing range turns all refusals off, so run `guardian check` afterwards
    #[arg(long, value_name = "CIDRS", value_delimiter = ',', value_parser = api_server, requires = "network_policies")]
    api_servers: Option<Vec<String>>,
}

/// The word for a cluster whose API servers need no address range.
const KONNECTIVITY: &str = "konnectivity";

fn api_server(text: &str) -> Result<String, String> {
    if text == KONNECTIVITY {
        return Ok(text.to_owned());
    }
    let range = text.parse::<IpNet>().map_err(|_| format!("write an address range such as 10.0.0.0/28, or {KONNECTIVITY}"))?;
    Ok(range.trunc().to_string())
}

pub(super) fn run(args: &Args, published: Option<&str>, connection: &Connection) -> Result<(), Failure> {
    let unknown = || Failure::usage("this command was built from source, and knows no published image: name yours with --image");
    let image = args.image.as_deref().or(published).ok_or_else(unknown)?;
    let namespace = args.namespace.as_ref().unwrap_or(&connection.installation);
    if namespace == "default" || namespace.starts_with("kube-") {
        let why = "these manifests restrict the pods of their namespace, and deleting them deletes it";
        return Err(Failure::usage(format!("the guardian needs a namespace of its own, not {namespace}: {why}")));
    }
    let mut manifests = install::manifests(image, namespace)?;
    if let Some(secret) = &args.notify_secret {
        install::use_notify_secret(&mut manifests, secret)?;
    }
    if let Some(ports) = args.network.egress_ports() {
        let mut ranges = args.api_servers.clone();
        ranges.iter_mut().for_each(|ranges| ranges.retain(|range| range != KONNECTIVITY));
        manifests.extend(install::network_policies(namespace, &ports, ranges.as_deref())?);
    }
    print_manifests(&manifests)?;
    if *namespace != connection.installation {
        say!("Note: other commands find this installation with --installation {namespace}, or GUARDIAN_INSTALLATION={namespace}");
    }
    Ok(())
}
