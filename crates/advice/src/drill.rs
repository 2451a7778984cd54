//! What a drill does to a database, and how it judges the result.
//!
//! | module | what |
//! |---|---|
//! | [`incident`] | what can happen to the copy, and how `--incident` names it |
//! | [`writes`] | the writes that the database has acknowledged, and those that its members lack |
//! | [`report`] | whether the policy has kept its promise in each incident |

pub mod incident;
pub mod report;
pub mod writes;
