//! Writes a policy with `from` for a StatefulSet.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use guardian_core::policy::{self, API_VERSION, Engine, KIND, Kind};
use guardian_core::{kubernetes, lint, names};

use super::adapt::{Fit, head, metadata, selector};
use super::{Objects, failover};
use crate::cli::failure::Failure;

/// The manifest, and the `data` in it. Comments in front say what a person has to decide.
pub(super) fn short(
    engine: &Engine,
    example: &Objects<'_>,
    objects: &Objects<'_>,
) -> Result<(String, BTreeMap<String, String>), Failure> {
    let fit = Fit::of(engine.example(), example, objects);
    let mut decisions = fit.about_the_set(objects);
    let mut text = format!("apiVersion: {API_VERSION}\nkind: {KIND}\nfrom: {}\n", engine.newest());
    text.extend(selector(&fit.labels).split_inclusive('\n').map(|line| line.strip_prefix("    ").unwrap_or(line)));
    text.extend(fit.container().map(|name| format!("container: {name}\n")));
    let values = engine.card.with.iter().filter(|(_, setting)| !setting.found).filter_map(|(key, setting)| {
        let value = fit.here(&setting.example);
        (setting.is == Kind::Service || value != setting.example).then(|| format!("{key}: {value}"))
    });
    let values: Vec<String> = values.collect();
    if !values.is_empty() {
        let _ = writeln!(text, "with: {{{}}}", values.join(", "));
    }
    if let Some(lacks) = failover::lacks(engine.example(), example.set, objects.set) {
        text.push_str("without: [fence, failover]\n");
        decisions.push(lacks);
    }
    let data = BTreeMap::from([(names::POLICY_KEY.to_owned(), text.clone())]);
    let policy = policy::parse(kubernetes::name(objects.set), &data)
        .map_err(|invalid| format!("the short form does not suit this StatefulSet, so use --full: {invalid}"))?;
    let found = lint::check(&lint::Objects { policies: vec![&policy], sets: vec![objects.set], ..lint::Objects::default() });
    decisions.extend(found.into_iter().filter(|finding| finding.rule == lint::rule::ENGINE_NEEDS).map(|finding| finding.message));
    let mut out = format!(
        "# Policy for the StatefulSet {}, with {}. Apply it before the StatefulSet.\n\
         # `guardian explain --full` prints all that it stands for.\n",
        kubernetes::name(objects.set),
        engine.card.supports
    );
    out.extend(engine.card.notes.lines().map(|line| format!("# {line}\n")));
    out.push_str(&head(&decisions));
    let _ = write!(out, "apiVersion: v1\nkind: ConfigMap\nmetadata:\n{}", metadata(objects.set));
    let _ = writeln!(out, "  labels:\n    {}: \"true\"\ndata:\n  {}: |", names::POLICY, names::POLICY_KEY);
    out.extend(text.lines().map(|line| format!("    {line}\n")));
    Ok((out, data))
}
