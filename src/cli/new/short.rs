//! Writes a policy with `from` for a StatefulSet.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use guardian_core::lint::{self, Finding, Level, rule};
use guardian_core::policy::{self, API_VERSION, Engine, KIND, Kind, Setting};
use guardian_core::recognition::{self, SENTINEL_HOST};
use guardian_core::{kubernetes, names};

use super::adapt::{Fit, head, metadata, selector};
use super::{Choice, Objects, failover, services};
use crate::ops::failure::Failure;
use crate::ops::manifests;

/// The image from which a shell is copied into images that have none.
const SHELL: &str = "busybox:1.37-musl";

/// A policy with `from`.
pub(super) struct Short {
    /// Its key `policy.yaml`.
    text: String,
    /// What a person has to decide or change.
    decisions: Vec<String>,
    /// What lint rejects.
    pub(super) errors: Vec<Finding>,
}

/// Whether the policy works with the StatefulSet as it is.
pub(super) fn fits(engine: &'static Engine, objects: &Objects<'_>) -> bool {
    Short::of(engine, objects, None).is_ok_and(|short| short.errors.is_empty())
}

impl Short {
    /// `shell` is the image with a shell that the user has asked for.
    pub(super) fn of(engine: &'static Engine, objects: &Objects<'_>, shell: Option<&str>) -> Result<Self, Failure> {
        let documents = manifests::documents(engine.name, engine.set.as_bytes())?;
        let example = Objects::of(None, &documents)?;
        let fit = Fit::of(engine, &example, objects);
        let mut short = Self {
            text: format!("apiVersion: {API_VERSION}\nkind: {KIND}\nfrom: {}\n", engine.newest()),
            decisions: fit.about_the_set(objects),
            errors: Vec::new(),
        };
        short.text.extend(selector(&fit.labels).split_inclusive('\n').map(|line| line.strip_prefix("    ").unwrap_or(line)));
        short.text.extend(fit.container().map(|name| format!("container: {name}\n")));
        short.add_values(engine, &fit, objects);
        let shell = shell.or(objects.lacks_shell().then_some(SHELL));
        short.text.extend(shell.map(|image| format!("inject: {{shell: \"{image}\"}} # for an image that has no /bin/sh\n")));
        let mut without = objects.recognised().map(|found| found.unused_parts(engine.name)).unwrap_or_default();
        if let Some(lacks) = failover::lacks(engine.example(), example.set, objects.set) {
            without.extend(["fence", "failover"]);
            short.decisions.push(lacks);
        }
        short.text.extend((!without.is_empty()).then(|| format!("without: [{}]\n", without.join(", "))));
        short.add_findings(objects)?;
        Ok(short)
    }

    /// Writes `with`. Values that the scripts find in the pod are left to them.
    fn add_values(&mut self, engine: &Engine, fit: &Fit<'_>, objects: &Objects<'_>) {
        let mut values = Vec::new();
        for (key, setting) in engine.card.with.iter().filter(|(_, setting)| !setting.found) {
            let value = match setting.is {
                Kind::Service => fit.here(&setting.example),
                Kind::Folder => self.folder(key, setting, fit, objects),
                Kind::Port | Kind::File | Kind::Name => continue,
            };
            values.extend((setting.is_required() || value != setting.example).then(|| format!("{key}: {value}")));
        }
        let sentinel = services::of_sentinel(objects).filter(|_| engine.card.with.contains_key(SENTINEL_HOST));
        values.extend(sentinel.map(|service| format!("{SENTINEL_HOST}: {service}")));
        if !values.is_empty() {
            let _ = writeln!(self.text, "with: {{{}}}", values.join(", "));
        }
    }

    /// The folder of the data. Scripts may empty it, so a guess is said.
    fn folder(&mut self, key: &str, setting: &Setting, fit: &Fit<'_>, objects: &Objects<'_>) -> String {
        let named = objects.recognised().ok().and_then(|found| found.settings.data_folder(found.database).map(str::to_owned));
        named.unwrap_or_else(|| {
            let guess = fit.here(&setting.example);
            // In the public images, the folder is the volume itself.
            if guess != setting.example || !fit.is_the_volume(&guess) {
                let check =
                    format!("the manifests do not name the folder of the data: if it is not {guess}, correct `with.{key}`");
                self.decisions.push(check);
            }
            guess
        })
    }

    /// Adds what lint says about the fit of policy and StatefulSet.
    fn add_findings(&mut self, objects: &Objects<'_>) -> Result<(), Failure> {
        let policy = policy::parse(&format!("{}-policy", kubernetes::name(objects.set)), &self.data())
            .map_err(|invalid| format!("the short form does not suit this StatefulSet, so use --full: {invalid}"))?;
        // `about_the_set` names the Services that are missing, so lint gets none.
        let (policies, sets, others) = (vec![&policy], vec![objects.set], objects.all.clone());
        let found = lint::check(&lint::Objects { policies, sets, others, ..lint::Objects::default() });
        let told = [rule::ENGINE_CANNOT_WORK, rule::ENGINE_NEEDS, rule::FAILOVER_IMPOSSIBLE];
        let found: Vec<Finding> = found.into_iter().filter(|finding| told.contains(&finding.rule)).collect();
        self.decisions.extend(found.iter().map(|finding| without_subject(&finding.message, objects)));
        self.errors = found.into_iter().filter(|finding| finding.rule.level == Level::Error).collect();
        Ok(())
    }

    /// The `data` of its ConfigMap.
    pub(super) fn data(&self) -> BTreeMap<String, String> {
        BTreeMap::from([(names::POLICY_KEY.to_owned(), self.text.clone())])
    }

    /// Its ConfigMap. Comments in front say what it does, and what a person has to decide.
    pub(super) fn manifest(&self, choice: &Choice, objects: &Objects<'_>) -> String {
        let (card, set) = (&choice.engine.card, kubernetes::name(objects.set));
        let mut out = format!("# Policy for the StatefulSet {set}, with {}. Apply it before the StatefulSet.\n", card.supports);
        let adoption = (!recognition::is_basic(choice.engine.name) && !card.notes.contains("guardian adopt"))
            .then(|| format!("If the pods have data already, run `guardian adopt {set} --bootstrapped` before they restart."));
        let lines = choice.remarks.iter().map(String::as_str).chain(card.notes.lines()).chain(adoption.as_deref());
        out.extend(lines.map(|line| format!("# {line}\n")));
        out.push_str(&head(&self.decisions));
        let _ = write!(out, "apiVersion: v1\nkind: ConfigMap\nmetadata:\n{}", metadata(objects.set));
        let _ = writeln!(out, "  labels:\n    {}: \"true\"\ndata:\n  {}: |", names::POLICY, names::POLICY_KEY);
        out.extend(self.text.lines().map(|line| format!("    {line}\n")));
        out
    }
}

/// A message of lint without the names of policy and StatefulSet, which the first line of the manifest has.
fn without_subject(message: &str, objects: &Objects<'_>) -> String {
    let subject = format!("StatefulSet {} ", kubernetes::name(objects.set));
    message.split_once(&subject).map_or_else(|| message.to_owned(), |(_, rest)| format!("the StatefulSet {rest}"))
}
