//! Turns the user's ConfigMap into a [`Policy`], with the built-in policy that it names or copies.

use super::from::{Base, Resolved, ShortForm};
use super::parse::parse_whole;
use super::problem::{Invalid, PolicyError, Problem};
use super::{Data, MAX_POLICY_BYTES, Policy, checksum, released, size};

/// Parses the `data` of the policy ConfigMap `name`.
///
/// # Errors
/// Every problem found, with its position. A text that is not valid YAML or has unknown keys or wrong types
/// gives exactly one.
pub fn parse(name: &str, data: &Data) -> Result<Policy, Invalid> {
    let size = size(data);
    if size > MAX_POLICY_BYTES {
        return Err(PolicyError::of_map(Problem::TooLarge { size }).into());
    }
    let short = ShortForm::read(data)?;
    let mut policy = match &short {
        Some(short) => resolve(name, short)?.policy,
        None => parse_whole(name, data)?,
    };
    if policy.origin.is_none() {
        released::recognise_copy(&mut policy, data);
    }
    released::watch_programs(&mut policy);
    policy.digest = digest_of(data, short.as_ref());
    policy.revision = policy.digest.chars().take(16).collect();
    Ok(policy)
}

/// The `data` of a policy ConfigMap, with all that its `from` stands for.
///
/// # Errors
/// If the policy has `from`, and is not valid.
pub fn written_out(data: &Data) -> Result<Data, Invalid> {
    match ShortForm::read(data)? {
        Some(short) => Ok(resolve("", &short)?.long.data),
        None => Ok(data.clone()),
    }
}

/// What an approval of this policy ConfigMap refers to, as 64 hexadecimal digits. The policy need not be valid. The digest does not
/// depend on the present built-in scripts, so an upgrade of the guardian takes no approval away.
#[must_use]
pub fn digest(data: &Data) -> String {
    digest_of(data, ShortForm::read(data).ok().flatten().as_ref())
}

fn resolve(name: &str, short: &ShortForm<'_>) -> Result<Resolved, Invalid> {
    match short.numbered {
        Some(text) => released::resolve(name, short, text),
        None => Resolved::with(name, short, &Base::present(short)),
    }
}

fn digest_of(data: &Data, short: Option<&ShortForm<'_>>) -> String {
    short.and_then(released::digest).unwrap_or_else(|| checksum(data))
}
