//! The ledger of a StatefulSet in its ConfigMap, which is written only in the version that was read.
//!
//! To change it: read the ConfigMap `name_for(set)`, change [`StoredLedger::ledger`], and [`write`] what [`StoredLedger::into_map`] returns. If the API server
//! answers with 409, another program has written it meanwhile, and all of this is done again.

use std::collections::BTreeMap;

use guardian_ledger::{Ledger, LedgerError, name_for};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, ResourceExt as _};

/// Label of the ConfigMaps that hold ledgers.
pub const LEDGER: &str = "stateful-guardian.io/ledger";
/// Label of the ledgers that protect their namespace. With it, the webhook finds them without reading any.
pub const PROTECTS: &str = "stateful-guardian.io/protects-namespace";

/// A ledger, and the ConfigMap that it was read from.
pub struct StoredLedger {
    /// The content of the ConfigMap.
    pub ledger: Ledger,
    /// `None` if there is no ConfigMap yet.
    map: Option<ConfigMap>,
}

impl StoredLedger {
    /// A ledger that is not stored yet. `map`: its ConfigMap, if that exists, but is empty.
    pub const fn new(ledger: Ledger, map: Option<ConfigMap>) -> Self {
        Self { ledger, map }
    }

    /// The ledger in a ConfigMap.
    ///
    /// # Errors
    /// If it cannot be used.
    pub fn read(map: ConfigMap) -> Result<Self, LedgerError> {
        Ok(Self { ledger: read(&map)?, map: Some(map) })
    }

    /// The ledger of a StatefulSet, and the ConfigMap with its present content.
    ///
    /// # Errors
    /// If it does not fit.
    pub fn into_map(self, set: &str) -> Result<(Ledger, ConfigMap), LedgerError> {
        let fresh = || ConfigMap { metadata: metadata(&name_for(set)), ..ConfigMap::default() };
        let mut map = self.map.unwrap_or_else(fresh);
        self.ledger.write(map.data.get_or_insert_default())?;
        if self.ledger.state.protects_namespace {
            map.labels_mut().insert(PROTECTS.to_owned(), "true".to_owned());
        } else {
            map.labels_mut().remove(PROTECTS);
        }
        Ok((self.ledger, map))
    }
}

/// The ledger in a ConfigMap, to be read only.
pub fn read(map: &ConfigMap) -> Result<Ledger, LedgerError> {
    Ledger::read(map.data.as_ref().unwrap_or(&BTreeMap::new()))
}

/// Creates the ConfigMap of a ledger, or replaces the version that was read. With `dry_run`, the API server only checks whether that is possible.
pub async fn write(maps: &Api<ConfigMap>, map: &ConfigMap, dry_run: bool) -> kube::Result<ConfigMap> {
    let params = PostParams { dry_run, ..PostParams::default() };
    match (&map.metadata.name, &map.metadata.resource_version) {
        (Some(name), Some(_)) => maps.replace(name, &params, map).await,
        _ => maps.create(&params, map).await,
    }
}

/// Metadata of a ledger. It has no ownerReference, because it must outlive the StatefulSet, like the volumes.
pub fn metadata(name: &str) -> ObjectMeta {
    let labels = [(LEDGER, "true"), ("app.kubernetes.io/managed-by", "stateful-guardian")];
    ObjectMeta {
        name: Some(name.to_owned()),
        labels: Some(labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into()),
        ..ObjectMeta::default()
    }
}
