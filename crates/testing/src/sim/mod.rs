//! A model of the API server's storage: objects by name, one version counter for all, optimistic locking, and a log of changes for watches.
//!
//! It knows neither HTTP nor types: an object is JSON, as in requests.

mod change;

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde_json::{Value, json};

pub use change::{Change, Event, EventKind, has_labels};

/// A resource, such as `apps/v1` and `statefulsets`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Resource {
    /// `apiVersion` of its objects.
    pub api_version: String,
    /// The plural name in paths.
    pub plural: String,
}

/// Identifies an object. The namespace is empty for resources without one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    /// The resource.
    pub resource: Resource,
    /// `metadata.namespace`.
    pub namespace: String,
    /// `metadata.name`.
    pub name: String,
}

/// The error of a rejected request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Refused {
    /// The HTTP status.
    pub code: u16,
    /// `reason` of the `Status`.
    pub reason: &'static str,
    /// `message` of the `Status`.
    pub message: String,
}

/// All objects with their changes.
#[derive(Clone, Debug, Default)]
pub struct World {
    version: u64,
    born: u64,
    objects: BTreeMap<Key, Value>,
    log: Vec<Change>,
    forgotten: u64,
}

impl Resource {
    /// By `apiVersion` and plural.
    #[must_use]
    pub fn new(api_version: &str, plural: &str) -> Self {
        Self { api_version: api_version.to_owned(), plural: plural.to_owned() }
    }

    /// The key of an object of this resource.
    #[must_use]
    pub fn named(&self, namespace: &str, name: &str) -> Key {
        Key { resource: self.clone(), namespace: namespace.to_owned(), name: name.to_owned() }
    }
}

impl World {
    /// The version of the last change.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.version
    }

    /// An object.
    ///
    /// # Errors
    /// 404 if it does not exist.
    pub fn get(&self, key: &Key) -> Result<&Value, Refused> {
        self.objects.get(key).ok_or_else(|| not_found(key))
    }

    /// The oldest state that an API server may return for an object if it is asked for one that is not older than `version`. It answers such
    /// requests from its cache, which may lag behind.
    ///
    /// # Errors
    /// 404 if it did not exist at that time.
    pub fn get_as_of(&self, key: &Key, version: u64) -> Result<&Value, Refused> {
        let first = self.log.partition_point(|change| change.version <= version);
        match self.log.iter().skip(first).find(|change| change.key == *key) {
            Some(next) => next.before.as_ref().ok_or_else(|| not_found(key)),
            None => self.get(key),
        }
    }

    /// The `apiVersion` of each kind of which there is an object.
    pub fn api_versions(&self) -> BTreeSet<&str> {
        self.objects.keys().map(|key| key.resource.api_version.as_str()).collect()
    }

    /// The objects of a resource by name; those of all namespaces if `namespace` is empty.
    pub fn list<'w>(&'w self, resource: &'w Resource, namespace: &'w str) -> impl Iterator<Item = &'w Value> {
        let wanted = move |key: &Key| key.resource == *resource && (namespace.is_empty() || key.namespace == namespace);
        self.objects.iter().filter(move |(key, _)| wanted(key)).map(|(_, object)| object)
    }

    /// Creates an object with a new UID, version and creation time.
    ///
    /// # Errors
    /// 409 `AlreadyExists` if the name is taken.
    pub fn create(&mut self, key: &Key, mut object: Value, now: Timestamp) -> Result<&Value, Refused> {
        if self.objects.contains_key(key) {
            return Err(refused(409, "AlreadyExists", format!("{} {:?} already exists", key.resource.plural, key.name)));
        }
        self.born += 1;
        let metadata = metadata(&mut object);
        metadata.insert("name".into(), json!(key.name));
        if !key.namespace.is_empty() {
            metadata.insert("namespace".into(), json!(key.namespace));
        }
        metadata.insert("uid".into(), json!(format!("{:08x}-0000-4000-8000-000000000000", self.born)));
        metadata.insert("creationTimestamp".into(), json!(now.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()));
        Ok(self.put(key, object))
    }

    /// Replaces an object but keeps its identity. If the new one contains a version, it must be the current one.
    ///
    /// # Errors
    /// 404 if it does not exist, 409 `Conflict` if its version or UID differs.
    pub fn update(&mut self, key: &Key, mut object: Value) -> Result<&Value, Refused> {
        let old = self.objects.get(key).ok_or_else(|| not_found(key))?;
        let (old_metadata, metadata) = (old["metadata"].clone(), metadata(&mut object));
        for field in ["resourceVersion", "uid"] {
            let asked = metadata.get(field).and_then(Value::as_str).filter(|v| !v.is_empty());
            if asked.is_some_and(|asked| old_metadata[field] != asked) {
                let message = "the object has been modified; please apply your changes to the latest version and try again";
                return Err(refused(409, "Conflict", message.to_owned()));
            }
        }
        for field in ["uid", "creationTimestamp", "deletionTimestamp", "name", "namespace"] {
            if let Some(value) = old_metadata.get(field) {
                metadata.insert(field.to_owned(), value.clone());
            }
        }
        Ok(self.put(key, object))
    }

    /// Changes an object without a precondition, like a component of the cluster. Returns whether it exists.
    pub fn edit(&mut self, key: &Key, change: impl FnOnce(&mut Value)) -> bool {
        let Some(mut object) = self.objects.get(key).cloned() else {
            return false;
        };
        change(&mut object);
        self.put(key, object);
        true
    }

    /// Deletes an object.
    ///
    /// # Errors
    /// 404 if it does not exist.
    pub fn delete(&mut self, key: &Key) -> Result<Value, Refused> {
        let mut object = self.objects.remove(key).ok_or_else(|| not_found(key))?;
        self.version += 1;
        let before = object.clone();
        metadata(&mut object).insert("resourceVersion".into(), json!(self.version.to_string()));
        self.log.push(Change { version: self.version, key: key.clone(), before: Some(before), after: None });
        Ok(object)
    }

    /// The changes after `version`, oldest first.
    ///
    /// # Errors
    /// 410 if they are no longer available: the watcher has to list again.
    pub fn changes_since(&self, version: u64) -> Result<&[Change], Refused> {
        if version < self.forgotten {
            return Err(refused(410, "Expired", format!("too old resource version: {version} ({})", self.forgotten)));
        }
        let first = self.log.partition_point(|change| change.version <= version);
        Ok(self.log.get(first..).unwrap_or_default())
    }

    /// Drops all changes so far, like a compaction of etcd.
    pub fn compact(&mut self) {
        self.log.clear();
        self.forgotten = self.version;
    }

    fn put(&mut self, key: &Key, mut object: Value) -> &Value {
        self.version += 1;
        metadata(&mut object).insert("resourceVersion".into(), json!(self.version.to_string()));
        let before = self.objects.get(key).cloned();
        self.log.push(Change { version: self.version, key: key.clone(), before, after: Some(object.clone()) });
        self.objects.entry(key.clone()).insert_entry(object).into_mut()
    }
}

/// The object's metadata, created if absent.
fn metadata(object: &mut Value) -> &mut serde_json::Map<String, Value> {
    if !object["metadata"].is_object() {
        object["metadata"] = json!({});
    }
    match &mut object["metadata"] {
        Value::Object(map) => map,
        _ => unreachable!("made above"),
    }
}

fn not_found(key: &Key) -> Refused {
    refused(404, "NotFound", format!("{} {:?} not found", key.resource.plural, key.name))
}

fn refused(code: u16, reason: &'static str, message: String) -> Refused {
    Refused { code, reason, message }
}

#[cfg(test)]
mod tests;
