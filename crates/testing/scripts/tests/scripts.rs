//! The tests of the built-in policies' scripts. Each database keeps its tests in `engines/NAME/tests/`.
//!
//! Every place that deletes, replaces or creates data has a test for when it must happen and one for when it must not.

#[path = "scripts/engines.rs"]
mod engines;
#[path = "scripts/every_script.rs"]
mod every_script;
#[path = "scripts/harness.rs"]
mod harness;
#[path = "scripts/programs.rs"]
mod programs;
#[path = "../../../../engines/shared/tests.rs"]
mod server;
