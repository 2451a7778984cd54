//! The annotation that allows one change of the version or the data folder.
//!
//! Its value is the tag of the new image. The record in the new template remembers the value, so the annotation has no effect on later
//! changes. For another change with the same tag, the value gets a number, as in `18.1/2`.

use crate::stateful_set::template_of;
use guardian_objects::names::ALLOW_DATA_CHANGE;
use guardian_policy::Labels;

use super::record::record;
use guardian_objects::StatefulSet;

/// The values of the annotation on a StatefulSet, and the one that its stored template has used up.
#[derive(Clone, Debug, Default)]
pub(super) struct Allowance {
    values: Vec<String>,
    used: Option<String>,
}

impl Allowance {
    /// `used` comes from the record in the stored template.
    pub(super) fn of(set: &StatefulSet, used: Option<String>) -> Self {
        let values = [set.annotations_as_written(), set.template().annotations_as_written()].into_iter();
        Self { values: values.filter_map(|all| Some(all.value_of(ALLOW_DATA_CHANGE)?.into_owned())).collect(), used }
    }

    /// The allowance for a change from `old` to `new`.
    pub(super) fn of_change(old: &StatefulSet, new: &StatefulSet) -> Self {
        Self::of(new, template_of(old).and_then(|template| record(template)?.allowed))
    }

    /// Whether it allows this change to an image with this tag.
    pub(super) fn allows(&self, tag: &str) -> bool {
        self.unused_for(tag).is_some()
    }

    /// What the record of a template with these tags has to remember.
    pub(super) fn used_by<'t>(&self, mut tags: impl Iterator<Item = &'t str>) -> Option<String> {
        let still_used = || self.used.as_ref().filter(|used| self.values.contains(used));
        tags.find_map(|tag| self.unused_for(tag)).or_else(still_used).cloned()
    }

    /// Whether the StatefulSet has the annotation at all.
    pub(super) const fn is_present(&self) -> bool {
        !self.values.is_empty()
    }

    /// The value that would allow a change to an image with this tag.
    pub(super) fn next_value(&self, tag: &str) -> String {
        let Some(used) = self.used.as_deref().filter(|used| allowed_tag(used) == tag) else { return tag.to_owned() };
        let number: u32 = used.split_once('/').and_then(|(_, number)| number.parse().ok()).unwrap_or(1);
        format!("{tag}/{}", number.saturating_add(1))
    }

    fn unused_for(&self, tag: &str) -> Option<&String> {
        self.values.iter().find(|value| allowed_tag(value) == tag && Some(*value) != self.used.as_ref())
    }
}

/// The tag in a value of the annotation.
pub fn allowed_tag(value: &str) -> &str {
    value.split_once('/').map_or(value, |(tag, _)| tag)
}
