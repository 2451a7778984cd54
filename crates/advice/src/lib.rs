//! What the guardian finds out about manifests and policies before they are live. Neither the webhook nor the controller depends on it.
//!
//! | module | command | what |
//! |---|---|---|
//! | `scan` | `scan` | the risks of databases, whether they are guarded or not |
//! | `lint` | `lint` | mistakes in policies and manifests |
//! | `draft` | `new`, `guard` | the first policy for a StatefulSet |
//! | `authoring` | `check`, `run -f` | the commands of a policy that can be tried in a pod |
//! | `simulation` | `simulate` | what the guardian would do after a failure |
//! | `drill` | `drill` | the incidents of a drill, and what they have lost |

pub mod authoring;
pub mod draft;
pub mod drill;
pub mod lint;
pub mod scan;
pub mod simulation;
