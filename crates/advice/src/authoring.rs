//! What can be tried of a policy before it is live.
//!
//! | module | what |
//! |---|---|
//! | `reading` | the commands that only read, and the formats of their output |
//! | `source` | the text of a program, and the interpreter that can test its syntax |

mod reading;
mod source;

pub use reading::{Format, Reading};
pub use source::Source;
