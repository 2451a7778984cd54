//! A view of a PersistentVolumeClaim.

use jiff::Timestamp;
use serde_json::Value;

use super::{name, text};
use crate::quantity::parse_bytes;

/// A PVC, or the template of one.
#[derive(Clone, Copy, Debug)]
pub struct ClaimView<'v>(pub &'v Value);

impl<'v> ClaimView<'v> {
    /// The PVC with this name among others.
    pub fn find(claims: &'v [Value], name: &str) -> Option<Self> {
        claims.iter().map(Self).find(|claim| claim.name() == name)
    }

    /// Its name.
    pub fn name(self) -> &'v str {
        name(self.0)
    }

    /// When it was created.
    pub fn created(self) -> Option<Timestamp> {
        text(self.0, "/metadata/creationTimestamp").parse().ok()
    }

    /// Its UID.
    pub fn uid(self) -> &'v str {
        text(self.0, "/metadata/uid")
    }

    /// Whether its deletion has begun.
    pub fn is_deleted(self) -> bool {
        !text(self.0, "/metadata/deletionTimestamp").is_empty()
    }

    /// Whether it has a volume, and is not being deleted.
    pub fn is_usable(self) -> bool {
        text(self.0, "/status/phase") == "Bound" && !self.is_deleted()
    }

    /// The name of its PersistentVolume, or empty.
    pub fn volume(self) -> &'v str {
        text(self.0, "/spec/volumeName")
    }

    /// Its StorageClass, unless it takes the default.
    pub fn class(self) -> Option<&'v str> {
        self.0.pointer("/spec/storageClassName")?.as_str()
    }

    /// The bytes that it requests.
    pub fn requested_bytes(self) -> u64 {
        parse_bytes(text(self.0, "/spec/resources/requests/storage")).unwrap_or_default()
    }
}
