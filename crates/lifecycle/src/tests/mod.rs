//! What the tests of all scenarios share, and the tests of the life cycle as a whole.
//!
//! | module | what |
//! |---|---|
//! | `example` | a StatefulSet with its ledger, which a test changes step by step |
//! | `property` | random histories of such a StatefulSet |
//! | `model` | every order in which some faults can come |

pub(super) mod example;
mod model;
mod property;
