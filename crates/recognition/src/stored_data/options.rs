//! Finds an option that a release of MySQL has removed. That server upgrades the files before it rejects the option, so no version starts then.

use guardian_ledger::Server;

use super::objection::Objection;
use super::template::StoredData;
use super::version::Version;

/// The prefixes that set a switch. With the prefix `loose`, a server ignores an option that it does not know.
const SWITCHES: [&str; 3] = ["skip_", "disable_", "enable_"];

/// The first option that the version `to` rejects: in the arguments of the new template, or in the files of the running server.
/// An option that the old version has lacked too is not one that the server gets.
pub(super) fn removed(new: &StoredData<'_>, answer: Option<&Server>, from: &Version, to: &Version) -> Option<Objection> {
    let of_arguments = new.settings.long_options().map(|option| (option, false));
    let of_files = answer.into_iter().flat_map(|server| &server.options).map(|option| (option.as_str(), true));
    of_arguments.chain(of_files).find_map(|(option, is_in_file)| {
        let release =
            removal_of(option, to).filter(|release| from.rules.title != to.rules.title || !from.is_at_least(release))?;
        let option = option.to_owned();
        let to = to.to_string();
        Some(if is_in_file {
            Objection::OptionInFile { to, option, release }
        } else {
            Objection::Argument { to, option, release }
        })
    })
}

/// The release that has removed an option, if `version` has reached that.
fn removal_of(option: &str, version: &Version) -> Option<&'static str> {
    let name = option.to_ascii_lowercase().replace('-', "_");
    let switched = SWITCHES.iter().find_map(|prefix| name.strip_prefix(prefix));
    let mut reached = version.rules.removed_options.iter().filter(|removed| version.is_at_least(&removed.release));
    let removed =
        reached.find(|removed| removed.names.split_whitespace().any(|known| known == name || Some(known) == switched))?;
    Some(&removed.release)
}
