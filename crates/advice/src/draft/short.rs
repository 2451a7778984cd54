//! Writes a policy with `from` for a StatefulSet.

use std::collections::BTreeMap;

use guardian_objects::{entries, names, yaml};
use guardian_policy::finding::Severity;
use guardian_policy::{API_VERSION, Engine, KIND, Kind, Setting};
use guardian_recognition::rules::{Breach, rule};
use guardian_recognition::{Arrangement, SENTINEL_HOST};
use serde::Serialize;
use serde_json::{Value, json};
use serde_saphyr::{FlowMap, FlowSeq};

use super::fit::Fit;
use super::selection::Selection;
use super::{Choice, Objects, config_map, failover, head, services, with_example};
use crate::lint;

/// What a basic policy does for a single pod.
const SINGLE: &str = "This policy reports when writes fail or the volume is lost. Writes pause while the pod restarts.";

/// A policy with `from`.
pub(super) struct Short {
    /// Its key `policy.yaml`.
    pub(super) text: String,
    /// What a person has to decide or change.
    decisions: Vec<String>,
    /// What lint rejects.
    pub(super) errors: Vec<Breach>,
}

/// The key `policy.yaml`, in the order in which people read it.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Text<'a> {
    api_version: &'a str,
    kind: &'a str,
    from: String,
    #[serde(flatten)]
    selection: Selection<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    container: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    with: Option<FlowMap<BTreeMap<&'a str, String>>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    inject: Option<FlowMap<Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    without: Option<FlowSeq<Vec<&'a str>>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    hooks: Option<FlowMap<Value>>,
}

/// Whether the policy works with the StatefulSet as it is.
pub(super) fn fits(engine: &'static Engine, objects: &Objects<'_>) -> bool {
    Short::of(engine, objects, None).is_ok_and(|short| short.errors.is_empty())
}

impl Short {
    /// `shell` is the image with a shell that the user has asked for.
    pub(super) fn of(engine: &'static Engine, objects: &Objects<'_>, shell: Option<&str>) -> Result<Self, String> {
        with_example(engine, |example| {
            let fit = Fit::of(engine, example, objects);
            let mut short = Self { text: String::new(), decisions: fit.about_the_set(), errors: Vec::new() };
            let with = short.values(engine, &fit, objects);
            let mut without = objects.recognised().map(|found| found.unused_parts(engine)).unwrap_or_default();
            if let Some(lacks) = failover::lacks(engine.example(), example.set, objects.set) {
                without.extend(["fence", "failover"]);
                short.decisions.push(lacks);
            }
            let after = engine.card.fails_over_after.as_ref().filter(|_| !without.contains(&"failover"));
            let text = Text {
                api_version: API_VERSION,
                kind: KIND,
                from: engine.name.to_owned(),
                selection: Selection::of(objects),
                container: fit.container(),
                with: (!with.is_empty()).then_some(FlowMap(with)),
                inject: shell
                    .or(objects.lacks_shell().then_some(names::BUSYBOX_IMAGE))
                    .map(|image| FlowMap(json!({"shell": image}))),
                without: (!without.is_empty()).then_some(FlowSeq(without)),
                hooks: after.map(|after| FlowMap(json!({"failover": {"after": after}}))),
            };
            short.text = yaml::of(&text).map_err(|error| error.to_string())?;
            short.add_findings(objects)?;
            Ok(short)
        })
    }

    /// The values of `with`. Those that the scripts find in the pod are left to them.
    fn values(&mut self, engine: &'static Engine, fit: &Fit<'_>, objects: &Objects<'_>) -> BTreeMap<&'static str, String> {
        let mut values = BTreeMap::new();
        for (key, setting) in engine.card.with.iter().filter(|(_, setting)| !setting.found) {
            let value = match setting.is {
                Kind::Service => fit.here(&setting.example),
                Kind::Folder => self.folder(key, setting, fit, objects),
                Kind::Port | Kind::File | Kind::Name => continue,
            };
            values.extend((setting.is_required() || value != setting.example).then_some((key.as_str(), value)));
        }
        let sentinel = services::of_sentinel(objects).filter(|_| engine.card.with.contains_key(SENTINEL_HOST));
        values.extend(sentinel.map(|service| (SENTINEL_HOST, service.to_owned())));
        values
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
    fn add_findings(&mut self, objects: &Objects<'_>) -> Result<(), String> {
        let data = entries([(names::POLICY_KEY, &self.text)]);
        let policy = guardian_policy::parse(&format!("{}-policy", objects.set.name()), &data)
            .map_err(|invalid| format!("the short form does not suit this StatefulSet, so use --full: {invalid}"))?;
        // `about_the_set` names the Services that are missing, so lint gets none.
        let found = lint::check(&guardian_recognition::rules::Objects {
            policies: vec![&policy],
            sets: vec![objects.set],
            others: objects.all.clone(),
            ..guardian_recognition::rules::Objects::default()
        });
        let told = [rule::ENGINE_CANNOT_WORK, rule::ENGINE_NEEDS, rule::FAILOVER_IMPOSSIBLE, rule::SERVER_TOO_OLD];
        let found: Vec<Breach> = found.into_iter().filter(|finding| told.contains(&finding.rule)).collect();
        self.decisions.extend(found.iter().map(|finding| without_subject(&finding.message, objects)));
        self.errors = found.into_iter().filter(|finding| finding.severity == Severity::Error).collect();
        Ok(())
    }

    /// Its ConfigMap. Comments in front say what it does, and what a person has to decide.
    pub(super) fn manifest(&self, choice: &Choice, objects: &Objects<'_>) -> Result<String, String> {
        let card = &choice.engine.card;
        let set = objects.set.name();
        let mut out = format!(
            "# Policy for the StatefulSet {set}, with {}. {}\n",
            card.supports,
            objects.when_to_apply(choice.engine.is_basic())
        );
        let adoption = (!choice.engine.is_basic() && !card.notes.contains("guardian adopt"))
            .then(|| format!("If the pods have data already, run `guardian adopt {set} --bootstrapped` before they restart."));
        // The notes of a basic policy are about a cluster.
        let is_alone =
            objects.group().is_empty() && objects.recognised().is_ok_and(|found| found.arrangement == Arrangement::Single);
        let notes = if is_alone && choice.engine.is_basic() { SINGLE } else { &card.notes };
        let around = objects.remarks();
        let lines = choice.remarks.iter().chain(&around).map(String::as_str).chain(notes.lines()).chain(adoption.as_deref());
        out.extend(lines.map(|line| format!("# {line}\n")));
        Ok(out + &head(&self.decisions) + &config_map(objects.set, &self.text)?)
    }
}

/// A message of lint without the names of policy and StatefulSet, which the first line of the manifest has.
fn without_subject(message: &str, objects: &Objects<'_>) -> String {
    let subject = format!("StatefulSet {} ", objects.set.name());
    message.split_once(&subject).map_or_else(|| message.to_owned(), |(_, rest)| format!("the StatefulSet {rest}"))
}
