//! What a policy takes from the present text of its engine, although its own text lacks it.

use guardian_objects::names::REMOVE_RESERVE_VARIABLE;

use super::parse::parse_whole;
use super::{Policy, Poll};

impl Policy {
    /// The command that removes the reserve. A built-in policy has one also after its owner has left `reserve` out. It only takes back
    /// what an approved policy has done.
    #[must_use]
    pub fn reserve_removal(&self) -> Option<Poll> {
        let built_in = || self.present_built_in()?.reserve;
        let mut command = Poll::clone(&*self.reserve.clone().or_else(built_in)?);
        command.env.insert(REMOVE_RESERVE_VARIABLE.to_owned(), "true".to_owned());
        Some(command)
    }

    /// The present policy of its engine, without the user's changes.
    pub(super) fn present_built_in(&self) -> Option<Self> {
        parse_whole(&self.name, self.engine()?.data()).ok()
    }
}
