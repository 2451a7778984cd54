//! Reads and writes the text of policies and their scripts, and touches no file.
//!
//! This is the only part of the generator that the product needs at run time. It is a crate of its own, so that it can be optimised
//! without the generator's YAML parser.

pub mod functions;
pub mod manifest;
pub mod programs;
pub mod shared;
pub mod trim;
