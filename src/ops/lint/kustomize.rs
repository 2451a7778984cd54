//! What a `kustomization.yaml` does with the files beside it: some are patches, and others become ConfigMaps.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use guardian_objects::names;
use serde_json::Value;

use crate::plumbing::manifests;

/// The files that are no objects of their own.
#[derive(Default)]
pub(super) struct Kustomize {
    patches: BTreeSet<PathBuf>,
    generators: BTreeMap<PathBuf, Generated>,
}

/// A ConfigMap that `configMapGenerator` makes.
#[derive(Clone)]
pub(super) struct Generated {
    pub(super) name: String,
    /// Whether it has the policy label.
    pub(super) has_label: bool,
    /// Whether its name gets a hash of its content.
    pub(super) has_suffix: bool,
    pub(super) data: BTreeMap<String, String>,
}

impl Kustomize {
    /// Reads those of the files that are kustomizations. One that cannot be read is reported with all other files.
    pub(super) fn of(files: &[PathBuf]) -> Self {
        let mut all = Self::default();
        let is_one = |file: &&PathBuf| file.file_stem().is_some_and(|name| name == "kustomization");
        for file in files.iter().filter(is_one) {
            let folder = file.parent().unwrap_or(Path::new("."));
            for document in manifests::read_file(file, &mut manifests::Budget::default()).unwrap_or_default() {
                all.add(folder, document.value.as_json());
            }
        }
        all
    }

    /// Whether this file changes an object that is defined elsewhere.
    pub(super) fn is_patch(&self, file: &Path) -> bool {
        fs::canonicalize(file).is_ok_and(|file| self.patches.contains(&file))
    }

    /// The ConfigMap into which this file is put.
    pub(super) fn generated(&self, file: &str) -> Option<&Generated> {
        self.generators.get(&fs::canonicalize(file).ok()?)
    }

    fn add(&mut self, folder: &Path, kustomization: &Value) {
        let list = |object: &Value, field: &str| object.get(field).and_then(Value::as_array).cloned().unwrap_or_default();
        let patches =
            ["patches", "patchesStrategicMerge", "patchesJson6902"].into_iter().flat_map(|field| list(kustomization, field));
        let paths = patches.filter_map(|patch| patch.get("path").unwrap_or(&patch).as_str().map(|path| folder.join(path)));
        self.patches.extend(paths.filter_map(|path| fs::canonicalize(path).ok()));

        for generator in list(kustomization, "configMapGenerator") {
            let files = list(&generator, "files").into_iter().filter_map(|file| {
                let file = file.as_str()?;
                let (key, path) = file.split_once('=').unwrap_or((file.rsplit('/').next()?, file));
                Some((key.to_owned(), folder.join(path)))
            });
            let files: Vec<(String, PathBuf)> = files.collect();
            let read = |(key, path): &(String, PathBuf)| Some((key.clone(), fs::read_to_string(path).ok()?));
            let generated = Generated {
                name: generator.get("name").and_then(Value::as_str).unwrap_or_default().to_owned(),
                has_label: has_label(kustomization, &generator),
                has_suffix: [generator.get("options"), kustomization.get("generatorOptions")]
                    .into_iter()
                    .all(|options| options.and_then(|options| options.get("disableNameSuffixHash")) != Some(&Value::Bool(true))),
                data: files.iter().filter_map(read).collect(),
            };
            let paths = files.into_iter().filter_map(|(_, path)| fs::canonicalize(path).ok());
            self.generators.extend(paths.map(|path| (path, generated.clone())));
        }
    }
}

/// Whether the policy label is among those of the generator, of all generators, or of all objects.
#[expect(clippy::disallowed_methods, reason = "a kustomization is a resource of another program")]
fn has_label(kustomization: &Value, generator: &Value) -> bool {
    let of_all = kustomization.get("labels").and_then(Value::as_array).into_iter().flatten().map(|labels| labels.get("pairs"));
    let labels = [
        generator.pointer("/options/labels"),
        kustomization.pointer("/generatorOptions/labels"),
        kustomization.get("commonLabels"),
    ];
    labels.into_iter().chain(of_all).flatten().any(|labels| labels.get(names::POLICY).and_then(Value::as_str) == Some("true"))
}
