//! Parses a policy with `from` after it has been written out.

use super::{Base, ShortForm, WrittenOut};
use crate::parse::parse_written_out;
use crate::problem::Invalid;
use crate::{Data, Origin, Policy};

/// A valid policy with `from`, and the text that it stands for.
pub(crate) struct Resolved {
    pub(crate) policy: Policy,
    pub(crate) long: WrittenOut,
}

impl Resolved {
    /// Parses a short form that has been merged into the built-in ConfigMap `built_in`.
    pub(crate) fn parse(name: &str, short: &ShortForm<'_>, long: WrittenOut, built_in: &Data) -> Result<Self, Invalid> {
        let mut parsed = parse_written_out(name, &long.data, Some(short.engine));
        let errors = match &mut parsed {
            Ok(policy) => &mut policy.doubts,
            Err(Invalid(errors)) => errors,
        };
        errors.iter_mut().for_each(|error| long.relocate(error));
        errors.sort_by_key(|error| error.place);
        let mut policy = parsed?;
        let origin = Origin::of(short.engine.name, &policy, built_in);
        policy.origin = Some(Origin { with: short.with.clone(), replaced: long.replaced.clone(), ..origin });
        Ok(Self { policy, long })
    }

    /// Merges a short form into this text, and parses the result.
    pub(crate) fn with(name: &str, short: &ShortForm<'_>, base: &Base<'_>) -> Result<Self, Invalid> {
        Self::parse(name, short, short.write_out(base)?, base.data)
    }
}
