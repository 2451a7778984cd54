//! The hooks and the single values of a policy as they are written. [`super::schema`] makes the whole document of them.

pub(super) mod hook;
pub(super) mod value;
