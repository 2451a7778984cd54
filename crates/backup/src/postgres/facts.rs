//! What a script has found out in a server.

use std::str::FromStr;

/// Lines that each have a key, a space, and a value.
#[derive(Clone, Debug)]
pub struct Facts(pub String);

impl Facts {
    pub(super) fn all<'f>(&'f self, key: &'f str) -> impl Iterator<Item = &'f str> {
        self.0.lines().filter_map(move |line| line.strip_prefix(key)?.strip_prefix(' '))
    }

    /// The first value for a key.
    ///
    /// # Errors
    /// If there is none, or it is not of this type.
    pub fn get<T: FromStr>(&self, key: &str) -> Result<T, String> {
        let value = self.all(key).next().and_then(|value| value.parse().ok());
        value.ok_or_else(|| format!("the server's answer has no valid `{key}`"))
    }
}
