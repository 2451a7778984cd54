//! `guardian explain`: what would be written into a StatefulSet and why, field by field.

mod full;

use std::io::{self, Write};
use std::path::PathBuf;

use anstyle::Style;
use guardian_admission::guard_status::State;
use guardian_objects::quantity::counted;
use serde_json::{Value, json};

use super::flags::set_name;
use super::output::{Output, diff};
use crate::ops::explain::{self, Explained};
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Show what the guardian adds to a StatefulSet and why, field by field
///
/// With files, shows what the webhook would add when the StatefulSet is created. With a StatefulSet in the cluster, shows what
/// the webhook will add or change at the next change of its pod template.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("what").args(["set", "files"]).required(true), after_help = "Examples:
  guardian explain -f examples/redis
  guardian explain -f statefulset.yaml --policy policy.yaml -o json
  guardian explain -n shop redis
  guardian explain --full -f policy.yaml
  guardian explain --full --condensed -n shop redis | less")]
pub(super) struct Args {
    /// Name of a StatefulSet in the cluster
    #[arg(value_parser = set_name)]
    set: Option<String>,
    /// Namespace (default: the current namespace)
    #[arg(short, long, conflicts_with = "files")]
    namespace: Option<String>,
    /// File or directory (recursively) with manifests, or `-` for standard input; repeatable
    #[arg(short = 'f', long = "filename", value_name = "PATH")]
    files: Vec<PathBuf>,
    /// File with the policy ConfigMap (default: policies among the manifests)
    #[arg(long, value_name = "PATH", requires = "files", conflicts_with = "set")]
    policy: Vec<PathBuf>,
    /// Print the complete policy as a ConfigMap instead, including the hooks and scripts of the built-in policy that `from` names
    #[arg(long)]
    full: bool,
    /// With --full: print a text to read, which has each function that several scripts share only once, and cannot be applied
    #[arg(long, requires = "full", conflicts_with = "output")]
    condensed: bool,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
    /// Image of the init container guardian-init (default in a cluster: that of the installation)
    #[arg(long, env = "GUARDIAN_IMAGE", value_parser = super::flags::image_or_placeholder)]
    image: Option<String>,
}

pub(super) fn run(args: &Args, published: Option<&str>, connection: &Connection) -> Result<(), Failure> {
    if args.full {
        return full::print(args, connection);
    }
    let image = args.image.as_deref();
    let explained = match &args.set {
        None => explain::of_files(&args.files, &args.policy, image.or(published))?,
        Some(set) => vec![connection.run(async |cluster| {
            explain::of_cluster(&cluster, cluster.namespace_or_default(args.namespace.as_deref()), set, image).await
        })?],
    };
    let sets = || explained.iter().map(Explained::document).collect::<Vec<_>>();
    Ok(args.output.print(|out| explained.iter().try_for_each(|set| set.text(out)), || json!({"sets": sets()}))?)
}

impl Explained {
    fn document(&self) -> Value {
        let status = &self.guard;
        json!({
            "namespace": self.namespace,
            "name": self.before.name(),
            "state": status.state,
            "because": status.because(),
            "policy": status.policy.as_ref().map(|(name, _)| name),
            "revision": status.policy.as_ref().map(|(_, revision)| revision),
            "awaits": status.awaits.as_ref().map(|(name, revision)| json!({"policy": name, "revision": revision})),
            "recorded": status.record.as_ref().map(|record| json!({"policy": record.policy, "revision": record.revision})),
            "hold": status.hold,
            "appliesAt": match (self.stored, &status.awaits) {
                (false, _) => "creation",
                (true, None) => "nextTemplateChange",
                (true, Some(_)) => "nextTemplateChangeOnceApproved",
            },
            "changes": status.next,
            "warnings": status.warnings,
            "problems": self.problems,
        })
    }

    fn text(&self, out: &mut impl Write) -> io::Result<()> {
        let bold = Style::new().bold();
        let dim = Style::new().dimmed();
        let status = &self.guard;
        let name = self.before.name();
        let policy = status.policy.as_ref().or(status.awaits.as_ref());
        let guard = policy.map_or("no policy".to_owned(), |(name, revision)| format!("policy {name}, revision {revision}"));
        writeln!(out, "{bold}StatefulSet {name}{bold:#}: {guard}")?;
        let because = status.because();
        if self.stored {
            writeln!(out, "{:?}{}{because}", status.state, if because.is_empty() { "" } else { ": " })?;
        }
        let hold = status.hold.iter().map(|reason| format!("on hold: {reason}"));
        // The first warning repeats why the policy awaits approval, which has already been said.
        let warnings = status.warnings.iter().skip(usize::from(status.awaits.is_some()));
        for line in hold.chain(self.problems.iter().chain(warnings).map(|warning| format!("Warning: {warning}"))) {
            writeln!(out, "{line}")?;
        }
        writeln!(out, "{}", self.when())?;
        for change in &status.next {
            let key = change.key.map(|key| format!("{key}: ")).unwrap_or_default();
            writeln!(out, "\n  {bold}{}{bold:#}: {} -> {}", change.path, short(&change.before), short(&change.after))?;
            writeln!(out, "      {dim}{key}{}{dim:#}", change.reason)?;
        }
        if status.next.is_empty() {
            return writeln!(out);
        }
        writeln!(out)?;
        let header = [&*format!("{name} now"), &*format!("{name} afterwards")];
        diff::write(out, header, self.before.as_json(), status.after.as_json())?;
        writeln!(out)
    }

    fn when(&self) -> &'static str {
        match (self.stored, self.guard.next.is_empty()) {
            (false, true) => "Nothing is written.",
            (false, false) => "Written when it is created:",
            (true, true) if self.guard.state == State::Guarded => "Nothing is written now or with the next template change.",
            (true, true) if self.guard.awaits.is_some() => {
                "Nothing is written now, or with the next template change after the policy is approved."
            }
            (true, true) => "Nothing is written.",
            (true, false) if self.guard.awaits.is_some() => {
                "Nothing is written now: the policy is waiting for approval. Once it is approved, the next template change, \
                 such as `kubectl rollout restart`, writes:"
            }
            (true, false) => {
                "Nothing is written now: the template is pinned. The next template change, such as `kubectl rollout restart`, \
                 writes:"
            }
        }
    }
}

/// A value on one line.
fn short(value: &Value) -> String {
    match value {
        Value::Null => "nothing".to_owned(),
        Value::Object(members) if members.len() > 1 => match members.get("name").and_then(Value::as_str) {
            Some(name) => format!("{{name: {name}, ...}}"),
            None => format!("an object with {}", counted(members.len(), "field")),
        },
        Value::Array(items) if !items.is_empty() => counted(items.len(), "item"),
        other => diff::shortened(other).to_string(),
    }
}
