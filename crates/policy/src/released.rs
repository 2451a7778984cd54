//! Keeps the policies working that users have stored with the releases up to 0.4.0. Those had numbered texts, as in `from: postgres@5`.
//!
//! A numbered policy runs the present text, unless [`resolve`]
//! finds that its own changes do not fit that. It keeps the [`digest`] that 0.4.0 gave it, so its approval stays valid, and the
//! CronJobs of 0.4.0 find it.
//!
//! | file | what |
//! |---|---|
//! | `choice` | whether a numbered policy runs the present text or the one that it names |
//! | `language` | whether 0.4.0 can read a policy |
//! | `harm` | what users are told about an old text, in a policy or in a pod template |
//! | `tasks` | the present tasks that run for an old text too |

mod choice;
mod harm;
mod language;
mod tasks;
#[cfg(test)]
mod tests;

pub(super) use choice::resolve;
pub use harm::Outdated;
pub use language::is_readable_by_0_4;
pub(super) use tasks::watch_programs;

use super::from::{Base, ShortForm};
use super::numbered::Text;
use super::origin::{Obstacle, OldText};
use super::{Data, Origin, Policy, Program, checksum};

/// The script with which the basic policies check the data before a start.
const DATA_CHECK: &str = "check-data.sh";

/// The digest that 0.4.0 gave a policy with `from`: the checksum of the numbered text with the user's changes. `None` if that release
/// could not have written the policy out.
pub(super) fn digest(short: &ShortForm<'_>) -> Option<String> {
    let text = short.numbered?;
    if language::has_newer_key(short.data) {
        return None;
    }
    Some(checksum(&short.write_out(&Base::numbered(text)).ok()?.data))
}

/// Gives a policy its origin if it is a copy of a released text. Such copies have no `copyOf`.
pub(super) fn recognise_copy(policy: &mut Policy, data: &Data) {
    let Some(text) = Text::copied_in(data) else { return };
    policy.origin = Some(Origin { is_adapted_copy: true, ..Origin::of(text.engine, policy, text.data()) });
    mark_as_old(policy, OldText { text, obstacle: None });
}

/// Notes that a policy runs a released text, and supplies `onlyChecks`, which those texts lack.
fn mark_as_old(policy: &mut Policy, old_text: OldText) {
    let Some(origin) = &mut policy.origin else { return };
    origin.old_text = Some(old_text);
    if let Some(init) = &mut policy.hooks.init
        && let Program::Script { name, .. } = &init.program
    {
        init.only_checks |= name == DATA_CHECK && origin.unchanged.contains(name);
    }
}
