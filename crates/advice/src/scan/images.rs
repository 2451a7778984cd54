//! The risks that the image of a server shows: a tag that moves or was withdrawn, and a release that gets no more fixes.

use guardian_policy::Logic;
use guardian_recognition::rules::rule;
use guardian_recognition::support::{self, Release};
use jiff::civil::Date;

use super::risk::risk_of;
use super::risk::{LOW, MEDIUM, Risk, risk};
use super::subject::Subject;

/// Tags that name no version.
const MOVING: [&str; 9] = ["latest", "stable", "edge", "main", "lts", "alpine", "management", "bookworm", "trixie"];

pub(super) fn risks(subject: &Subject<'_>, today: Date) -> impl Iterator<Item = Risk> {
    let frozen = frozen(subject, today);
    // The tags of a frozen image no longer move.
    let floating = floating_tag(subject).filter(|_| frozen.is_none());
    [frozen, floating, end_of_life(subject, today)].into_iter().flatten()
}

fn floating_tag(subject: &Subject<'_>) -> Option<Risk> {
    let image = subject.found.container.image();
    let tag = subject.found.container.image_tag();
    let first = tag.trim_start_matches('v').split('-').next().unwrap_or_default();
    let is_major = |word: &str| word.parse::<u8>().is_ok();
    let names_postgres = !tag.contains('.') && tag.split('-').any(|word| word.strip_prefix("pg").is_some_and(is_major));
    let (severity, what) = if image.contains('@') {
        return None;
    } else if is_major(first) || names_postgres {
        (LOW, "another release than the other pods, or than before")
    } else if MOVING.contains(&first) {
        (MEDIUM, "another major version, which may not open the data")
    } else {
        return None;
    };
    let consequence = format!("A new pod can get {what}, because the tag `{tag}` of its image moves.");
    Some(risk_of(severity, rule::FLOATING_TAG, consequence, "Name the exact version or a digest."))
}

fn frozen(subject: &Subject<'_>, today: Date) -> Option<Risk> {
    let container = subject.found.container;
    let frozen = support::frozen(container).filter(|frozen| frozen.since <= today)?;
    let support::Frozen { account, since, .. } = frozen;
    let name = container.image_name();
    let move_on = "Move to an image that is maintained. Most have another folder and user, so copy the data with a dump.";
    Some(frozen.moved_to.as_ref().map_or_else(
        || risk(rule::FROZEN_IMAGE, format!("The image {account}/{name} has got no security fixes since {since}."), move_on),
        |other| {
            let consequence = format!(
                "A pod may not start on a node that lacks its image, because the tags of {account}/{name} that name a version were \
                 withdrawn from {since} on."
            );
            risk(rule::WITHDRAWN_IMAGE, consequence, format!("For now, use {other}/{name} with the same tag, which gets no fixes."))
        },
    ))
}

fn end_of_life(subject: &Subject<'_>, today: Date) -> Option<Risk> {
    let release = Release::of(subject.found.database, subject.found.container)?;
    let end = release.end().filter(|end| end.day < today)?;
    let consequence = format!(
        "{release} gets no more free fixes, because it reached its end of life {} {}.",
        if end.is_exact { "on" } else { "before" },
        end.day
    );
    let remedy = if subject.found.database.has(Logic::Postgres) {
        "Copy the data to a newer major version with a dump. A new tag alone does not open it."
    } else {
        "Take a backup, and upgrade in the steps that the database's manual allows."
    };
    Some(risk(rule::END_OF_LIFE, consequence, remedy))
}
