//! Tells whether 0.4.0 can read a policy. The CronJobs that it has written keep its image after an upgrade.

use guardian_objects::names::POLICY_KEY;

use crate::from::{Base, ShortForm};
use crate::parse::parse_whole;
use crate::tree::Node;
use crate::{Data, MAX_POLICY_BYTES, size};

/// The keys that the policy language has gained since 0.4.0. A test finds one that is missing here.
pub(super) const NEWER_KEYS: [&str; 6] =
    ["acceptedOmissions", "backup", "copyOf", "hooks.init.onlyChecks", "inject.inPlace", "stop"];

/// Whether 0.4.0 can read a policy that is valid today.
#[must_use]
pub fn is_readable_by_0_4(data: &Data) -> bool {
    if has_newer_key(data) {
        return false;
    }
    let Ok(Some(short)) = ShortForm::read(data) else { return true };
    let named = short.numbered.and_then(|text| short.write_out(&Base::numbered(text)).ok());
    // That release applied the limit of the size to the text that is written out.
    named.is_some_and(|named| size(&named.data) <= MAX_POLICY_BYTES && parse_whole("", &named.data).is_ok())
}

pub(super) fn has_newer_key(data: &Data) -> bool {
    let document = data.get(POLICY_KEY).and_then(|text| Node::read(text, true));
    document.is_some_and(|document| NEWER_KEYS.iter().any(|path| document.at(path).is_some()))
}
