//! The flags that add NetworkPolicies to printed manifests.

#[derive(Clone, Debug, Default, clap::Args)]
pub(in crate::cli) struct NetworkFlags {
    /// Add the NetworkPolicies that the pods need where traffic is denied by default. They allow DNS, HTTPS and the API server
    #[arg(long)]
    network_policies: bool,
    /// Further TCP ports that the pods may connect to, as for a bucket, a chat or a proxy. Behind a Service, name the port of its pods
    #[arg(long, value_name = "PORTS", value_delimiter = ',', value_parser = clap::value_parser!(u16).range(1..), requires = "network_policies")]
    egress_ports: Vec<u16>,
}

impl NetworkFlags {
    /// The further ports, if NetworkPolicies are wanted.
    pub(in crate::cli) fn egress_ports(&self) -> Option<Vec<u16>> {
        self.network_policies.then(|| self.egress_ports.clone())
    }
}
