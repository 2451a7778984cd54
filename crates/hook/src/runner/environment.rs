//! The environment of a process.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

/// Names and values are bytes, because Linux requires no encoding.
pub type Environment = BTreeMap<Vec<u8>, Vec<u8>>;

/// The path in a variable that tests set, or the usual one.
pub(super) fn path(env: &Environment, variable: &[u8], usual: &str) -> String {
    let set = env.get(variable).filter(|path| !path.is_empty());
    set.map_or_else(|| usual.into(), |path| String::from_utf8_lossy(path).into_owned())
}

/// Sets variables from a message.
pub(super) fn set(env: &mut Environment, variables: &BTreeMap<String, String>) {
    env.extend(variables.iter().map(|(name, value)| (name.clone().into_bytes(), value.clone().into_bytes())));
}
