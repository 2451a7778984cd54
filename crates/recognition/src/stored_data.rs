//! Whether a new pod template can go on with the data of the present one.
//!
//! The rules are the `releases` in each `engine.yaml`. Where a template cannot tell, the answer of the running server decides. What neither
//! shows is never held against a template: it is a doubt.

mod any_program;
mod folder;
mod objection;
mod options;
mod template;
#[cfg(test)]
mod tests;
mod transition;
mod version;

pub use any_program::AnyProgram;
pub use objection::{Doubt, Objection, OneWay};
pub use template::{StoredData, named_folder};
pub use transition::Transition;
