//! Chooses the text that a numbered policy runs.

use guardian_policy_text::shared;

use super::{Obstacle, OldText, Text, mark_as_old};
use crate::from::{Base, Resolved, ShortForm, WrittenOut, take_part};
use crate::problem::Invalid;
use crate::tree::Node;

/// These texts ignore `with.dataFolder` in places where the present ones rely on it. With a wrong value, no updated pod would start.
const UNCHECKED_DATA_FOLDER: [(&str, usize); 2] = [("kafka", 1), ("mongodb", 1)];
const RESERVE: &str = "reserve";

/// Resolves a policy whose `from` names this text. It gets the present text, unless that would change the meaning of what its owner has
/// written, or make it invalid.
pub(crate) fn resolve(name: &str, short: &ShortForm<'_>, text: &'static Text) -> Result<Resolved, Invalid> {
    let named = short.write_out(&Base::numbered(text));
    if UNCHECKED_DATA_FOLDER.contains(&(text.engine, text.version)) {
        let why = "the present scripts rely on `with.dataFolder`".to_owned();
        let change = "Check that this key names the folder of the data".to_owned();
        return keep(name, short, text, named?, Obstacle { why, change });
    }
    let present = with_present_text(name, short, text, named.is_ok());
    let Ok(named) = named else { return present };
    match obstacle(short, text, &named, &present) {
        // A policy that is invalid with both texts gets the errors of the present one.
        Some(obstacle) => keep(name, short, text, named, obstacle).or(present),
        None => present,
    }
}

fn keep(
    name: &str,
    short: &ShortForm<'_>,
    text: &'static Text,
    named: WrittenOut,
    obstacle: Obstacle,
) -> Result<Resolved, Invalid> {
    let mut resolved = Resolved::parse(name, short, named, text.data())?;
    mark_as_old(&mut resolved.policy, OldText { text, obstacle: Some(obstacle) });
    Ok(resolved)
}

/// `fits_named_text` says whether each item of `without` is a part of the named text.
fn with_present_text(name: &str, short: &ShortForm<'_>, text: &Text, fits_named_text: bool) -> Result<Resolved, Invalid> {
    let mut base = Base::present(short);
    // The user's scripts get the very functions with which they were approved.
    if !short.data.contains_key(shared::KEY) {
        base.functions_of_user = Some(text.data());
    }
    let mut adapted = short.clone();
    if let Some(mut rest) = base.document() {
        // A part that the present text lacks is left out already.
        adapted.without.retain(|item| take_part(&mut rest, item.text().unwrap_or_default()).is_some() || !fits_named_text);
        // A reserve takes disk space, and can make the database read-only, so it does not come with an upgrade.
        let had_reserve = Base::numbered(text).document().is_some_and(|named| named.get(RESERVE).is_some());
        if !had_reserve && rest.get(RESERVE).is_some() {
            adapted.without.push(Node::of(RESERVE, true));
        }
    }
    Resolved::with(name, &adapted, &base)
}

/// Why the present text would not do what the policy does with the named one.
fn obstacle(short: &ShortForm<'_>, text: &Text, named: &WrittenOut, present: &Result<Resolved, Invalid>) -> Option<Obstacle> {
    if short.data.contains_key(shared::KEY) && text.data().contains_key(shared::KEY) {
        return Some(Obstacle {
            why: format!("its key {} replaces the built-in functions", shared::KEY),
            change: "Keep only the functions of your own scripts in that key".to_owned(),
        });
    }
    let present = match present {
        Ok(present) => &present.long,
        Err(Invalid(errors)) => {
            return Some(Obstacle {
                why: format!("the present ones give an error ({})", errors.first()?),
                change: "Correct that".to_owned(),
            });
        }
    };
    if let Some((script, path)) = named.uses_of_own_scripts.difference(&present.uses_of_own_scripts).next() {
        return Some(Obstacle {
            why: format!("its script {script} would no longer run as {path}"),
            change: format!("Remove that script, or name it in {path}"),
        });
    }
    let (script, path) = present.uses_of_own_scripts.difference(&named.uses_of_own_scripts).next()?;
    Some(Obstacle {
        why: format!("its script {script} would also run as {path}"),
        change: "Rename that script, or adapt it".to_owned(),
    })
}
