//! The problems of a StatefulSet. `guardian status`, the dashboard and the chat only render this list, which
//! [`SetSummary::problems`](crate::SetSummary::problems) computes.
//!
//! | module | what |
//! |---|---|
//! | `one`, `entry` | a problem, and a cause with its consequences |
//! | `patience` | how long a problem has to last before it needs a person |
//! | `kind` | the kinds of problems, with their names, severities and effects |
//! | `holds`, `rules` | the words for the guardian's holds, and for the findings of the built-in policies |
//! | `causes` | which problem explains which other one |
//! | `reference` | generates `docs/problems.md`, with a remedy for each kind |

mod causes;
mod entry;
mod holds;
mod kind;
mod one;
mod patience;
#[cfg(test)]
mod reference;
mod rules;

pub(crate) use causes::link;
pub use entry::Entry;
pub use kind::Kind;
pub use one::{Problem, State, Subject};
pub use patience::{AFTER_REPAIR, AFTER_RESTART, AFTER_WAIT};
