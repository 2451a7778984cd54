//! The StatefulSets as watches show them. The dashboard and the notifications list nothing while nothing changes.
//!
//! | module | what |
//! |---|---|
//! | `scope` | which namespaces are watched, and by whom |
//! | `watches` | watches the cluster with the caller's permissions |
//! | `kept` | a cache that keeps only a digest of each object |
//! | `explanations` | reads Events while a pod is late, and nothing says why |
//! | `summaries` | combines the caches into a summary of each StatefulSet |

mod explanations;
mod kept;
mod scope;
mod summaries;
mod watches;

pub(crate) use scope::{Key, Reader, Scope};
pub(crate) use summaries::Summaries;
pub(crate) use watches::Watched;
