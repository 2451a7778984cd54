//! The one way to read and edit the objects of a user.
//!
//! The types of `k8s_openapi` drop the fields of a newer Kubernetes, and refuse a manifest that has a wrong type anywhere. So each type here
//! wraps the JSON as it was read, and has a method for each field that the guardian needs:
//!
//! ```
//! # use guardian_objects::StatefulSet;
//! # use serde_json::json;
//! let mut set = StatefulSet::from_json(json!({"spec": {"serviceName": "db", "newer": true}}));
//! assert_eq!(set.service_name(), "db");
//! assert!(set.pod_spec().containers().is_empty());
//!
//! set.service_name_mut().set("copy");
//! assert_eq!(set, json!({"spec": {"serviceName": "copy", "newer": true}}));
//! ```
//!
//! A field that is missing, or has another type, reads as empty. Every kind also has the methods of [`Object`], such as `name` and `labels`.
//! To use another field, add a line to the table of its type. A test compares each line with the schema of Kubernetes.

#[macro_use]
mod declare;

mod batch;
mod claim;
mod config;
mod container;
mod edit;
mod field;
pub mod gitops;
mod malformed;
pub mod names;
mod network;
mod node;
mod object;
pub mod pinned;
mod pod;
mod pod_spec;
pub mod pod_template;
pub mod priority;
pub mod quantity;
mod quota;
mod rbac;
mod refusal;
pub mod retention;
mod selector;
mod set;
pub mod sha256;
pub mod switching;
mod volume;
mod walk;
mod workload;
pub mod yaml;

pub use batch::{CronJob, Job};
pub use claim::{Claim, PersistentVolume, StorageClass, Topology};
pub use config::{ConfigMap, Secret};
pub use container::{
    Container, ContainerPort, EnvSource, EnvVar, Handler, KeyReference, Mount, Probe, Resources, SecurityContext, VolumeDevice,
};
pub use edit::Edit;
pub use field::{Field, Model, Texts};
pub use network::{NetworkPolicy, Service, ServicePort, sends_to};
pub use node::{Node, Taint};
pub use object::{Condition, ManagedFields, Object, OwnerReference, Typed, entries, is_dns_label, metadata, named, of_kind};
pub use pod::{ContainerStatus, Pod, Termination};
pub use pod_spec::{PodSecurityContext, PodSpec, PodTemplate, Toleration};
pub use quota::{Amounts, LimitRange, LimitRule, NamespaceLimits, ResourceQuota, ScopeRule};
pub use rbac::{RoleBinding, Subject};
pub use refusal::{Refusal, WebhookRefusal};
pub use selector::{LabelSelector, NodeSelector, NodeSelectorTerm, Requirement};
pub use set::{StatefulSet, ordinal};
pub use volume::{ConfigMapFiles, KeyToPath, Projection, SecretFiles, Volume};
pub use walk::{mentions, without_nulls};
pub use workload::{Deployment, DisruptionBudget, share};
