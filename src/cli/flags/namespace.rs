//! The namespace of `enable` and `disable`, which may be an argument or follow `-n`, as in other commands.

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
pub(in crate::cli) struct NamedNamespace {
    /// The namespace
    #[arg(value_name = "NAMESPACE")]
    argument: Option<String>,
    /// The namespace, in place of the argument
    #[arg(short, long)]
    namespace: Option<String>,
}

impl NamedNamespace {
    pub(in crate::cli) fn name(&self) -> &str {
        self.argument.as_deref().or(self.namespace.as_deref()).unwrap_or_default()
    }
}
