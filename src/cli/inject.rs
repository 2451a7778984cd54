//! `guardian inject`: rewrites manifests like the webhook, without a cluster.

use std::io;

use guardian_admission::{Reason, Settings, Verdict};
use guardian_objects::{StatefulSet, yaml};

use super::flags::files::Files;
use super::output::{diff, stdout};
use crate::ops::inject::{Manifests, why_ignored};
use crate::plumbing::failure::Failure;
use crate::plumbing::manifests::Document;

/// Print manifests as the webhook would rewrite them, without a cluster
///
/// Only guarded StatefulSets are changed. JSON is converted to YAML, and the items of a List become separate documents. Unlike
/// the webhook, the command assumes that the PriorityClass which a policy names exists.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian inject -f statefulset.yaml --policy policy.yaml
  guardian inject -f examples/redis -o diff
  helm template redis ./chart | guardian inject -f - --policy policy.yaml --image registry.example.com/stateful-guardian:0.5.0 | kubectl apply -f -")]
pub(super) struct Args {
    #[command(flatten)]
    manifests: Files,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Yaml)]
    output: Output,
    /// Image of the init container guardian-init, which the nodes must be able to pull (default: the one that was published with this command)
    #[arg(long, env = "GUARDIAN_IMAGE", value_parser = super::flags::image_or_placeholder)]
    image: Option<String>,
}

/// The name under which the image is built. No registry has it.
const IMAGE: &str = concat!("stateful-guardian:", env!("CARGO_PKG_VERSION"));

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Output {
    /// All documents, as YAML
    Yaml,
    /// All documents, one JSON object per line
    Json,
    /// Changes as a unified diff, with long values shortened
    Diff,
    /// Changes as the JSON Patch that the API server would receive
    Patch,
}

pub(super) fn run(args: &Args, published: Option<&str>) -> Result<(), Failure> {
    let mut manifests = Manifests::read(&args.manifests.files, &args.manifests.policy)?;
    manifests.name_policies_by_what_they_write();
    let settings = Settings { image: args.image.as_deref().or(published).unwrap_or(IMAGE).to_owned() };

    let mut is_guarded = false;
    let mut printer = Printer { output: args.output, first: true, out: stdout::styled() };
    for document in &manifests.documents {
        let name = document.value.name_if_text().unwrap_or("without a name");
        let admitted = manifests.admit(document, &settings).map_err(|error| format!("StatefulSet {name}: {error}"))?;
        let (verdict, after) = admitted.unzip();
        for warning in verdict.iter().flat_map(|verdict| verdict.warnings.iter().cloned()).chain(why_ignored(document)) {
            say!("Warning: {name}: {warning}");
        }
        printer.print(name, document, verdict.as_ref(), after.as_ref())?;
        is_guarded |= verdict.is_some_and(|verdict| verdict.reason == Reason::Injected);
    }
    // An installed webhook would keep it, and the pods could not start.
    if is_guarded && settings.image == IMAGE && matches!(args.output, Output::Yaml | Output::Json) {
        say!("Warning: before you apply this, name the image that your nodes can pull, with --image: no registry has {IMAGE}");
    }
    Ok(())
}

struct Printer<W: io::Write> {
    output: Output,
    first: bool,
    out: W,
}

impl<W: io::Write> Printer<W> {
    fn print(
        &mut self,
        name: &str,
        document: &Document,
        verdict: Option<&Verdict>,
        after: Option<&StatefulSet>,
    ) -> io::Result<()> {
        let before = document.value.as_json();
        let after = after.map(StatefulSet::as_json);
        let changed = verdict.filter(|v| !v.patch.is_empty()).and(after);
        match (self.output, changed) {
            (Output::Yaml, Some(after)) => self.yaml(&yaml::text(after)?),
            (Output::Yaml, None) => match document.text() {
                Some(text) => self.yaml(text),
                None => self.yaml(&yaml::text(before)?),
            },
            (Output::Json, _) => writeln!(self.out, "{}", after.unwrap_or(before)),
            (Output::Patch, _) => verdict.map_or(Ok(()), |verdict| writeln!(self.out, "{}", verdict.patch)),
            (Output::Diff, Some(after)) => {
                let header = [&*format!("{name} as written"), &*format!("{name} as admitted")];
                diff::write(&mut self.out, header, before, after)
            }
            (Output::Diff, None) => Ok(()),
        }
    }

    fn yaml(&mut self, text: &str) -> io::Result<()> {
        if !std::mem::take(&mut self.first) {
            writeln!(self.out, "---")?;
        }
        write!(self.out, "{text}")
    }
}
