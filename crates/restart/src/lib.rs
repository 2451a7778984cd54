//! Whether and how a command may restart the pods of a database, when it guards that database or gives it back.
//!
//! | module | what |
//! |---|---|
//! | `emptied` | whether the database would come back with its data |
//! | `trial_pod` | whether the next pods could run the guardian's image and their own |
//! | `first_restart` | the steps of a restart that the controller cannot lead |
//! | `leaving` | what changes when a database is given back |

pub mod emptied;
pub mod first_restart;
pub mod leaving;
pub mod trial_pod;
