//! Judges the change from one pod template to another: its version, its C library, its data folder and its settings.

use std::path::Path;

use guardian_ledger::{Limit, Server};

use super::folder::Folder;
use super::objection::{Doubt, Objection, OneWay};
use super::options;
use super::template::{MUSL, StoredData};
use super::version::Version;
use crate::Launch;

/// The settings that name the files which Redis loads, with their defaults.
const SNAPSHOT_NAMES: &[(&str, &str)] = &[("dbfilename", "dump.rdb")];
const APPEND_ONLY_NAMES: &[(&str, &str)] = &[("appenddirname", "appendonlydir"), ("appendfilename", "appendonly.aof")];

/// The change from one template to another.
#[derive(Debug)]
pub struct Transition<'a> {
    old: &'a StoredData<'a>,
    new: &'a StoredData<'a>,
    /// What the running server has said.
    answer: Option<&'a Server>,
    /// The version that has written the data.
    from: Option<Version>,
    /// The version that would open it.
    to: Option<Version>,
    folders: (Folder<'a>, Folder<'a>),
}

impl<'a> Transition<'a> {
    /// `answer` is what the server has said that runs with the old template.
    pub fn of(old: &'a StoredData<'a>, new: &'a StoredData<'a>, answer: Option<&'a Server>) -> Self {
        let said = answer.and_then(|server| Version::of_answer(&old.description.releases, server.version.as_deref()?));
        // During an update, the server may still have the version before the template's.
        let from = said.filter(|said| old.version.as_ref().is_none_or(|tag| said.is_within(tag))).or_else(|| old.version.clone());
        let to = new.version.as_ref().map(|tag| tag.as_pulled_after(from.as_ref().unwrap_or(tag)));
        let mut folders = (old.folder.clone(), new.folder.clone());
        if let Some(running) = answer.and_then(|server| server.folder.as_deref()) {
            folders.0.learn(Path::new(running), &mut folders.1, old.image() == new.image());
        }
        Self { old, new, answer, from, to, folders }
    }

    /// Why the new template cannot go on with the data.
    pub fn objection(&self) -> Option<Objection> {
        let of_image = || {
            self.of_version()
                .or_else(|| self.of_limits())
                .or_else(|| self.of_options())
                .or_else(|| self.of_libc())
                .or_else(|| self.of_distribution())
        };
        self.folders.0.has_data().then(of_image).flatten().or_else(|| self.of_place())
    }

    /// Why the new template would not find the data, whatever its image can open.
    pub fn of_place(&self) -> Option<Objection> {
        let objection = || self.folders.0.move_to(&self.folders.1).or_else(|| self.of_switch()).or_else(|| self.of_files());
        self.folders.0.has_data().then(objection).flatten()
    }

    /// Why it may not, if there is no [objection](Self::objection).
    pub fn doubt(&self) -> Option<Doubt> {
        let of_image = || self.doubt_about_version().or_else(|| self.doubt_about_limits()).or_else(|| self.doubt_about_libc());
        let of_image = || self.changes_image().then(of_image).flatten();
        let of_place = || self.folders.0.doubt_about(&self.folders.1).or_else(|| self.doubt_about_switch());
        self.folders.0.has_data().then(|| of_image().or_else(of_place)).flatten()
    }

    /// Whether this is an upgrade whose rollback would be refused.
    pub fn one_way(&self) -> Option<OneWay> {
        let (from, to) = self.versions().filter(|_| self.folders.0.has_data())?;
        let before = from.as_pulled_after(from);
        let is_refused = !to.has_series_of(&before) && to.objection_to(&before).is_some();
        is_refused.then(|| OneWay { from: from.to_string(), to: to.to_string() })
    }

    fn of_options(&self) -> Option<Objection> {
        let (from, to) = self.versions()?;
        options::removed(self.new, self.answer, from, to)
    }

    fn changes_image(&self) -> bool {
        self.old.image() != self.new.image()
    }

    /// Whether only the registry or the folder of the image changes, or nothing. A mirror of a moving tag is no change of the version.
    fn keeps_tag(&self) -> bool {
        let name_and_tag = |data: &StoredData<'_>| data.image().rsplit('/').next().map(str::to_owned);
        name_and_tag(self.old) == name_and_tag(self.new)
    }

    fn versions(&self) -> Option<(&Version, &Version)> {
        self.from.as_ref().zip(self.to.as_ref()).filter(|_| !self.keeps_tag())
    }

    fn of_version(&self) -> Option<Objection> {
        let (from, to) = self.versions()?;
        let reads_all = self.new.settings.says_any(&to.rules.any_format_with);
        from.objection_to(to).filter(|objection| !(reads_all && matches!(objection, Objection::Format { .. })))
    }

    fn doubt_about_version(&self) -> Option<Doubt> {
        match (&self.from, &self.to) {
            _ if self.keeps_tag() => None,
            (Some(from), Some(to)) => from.doubt_about(to),
            (None, Some(to)) => Some(Doubt::OldVersion { to: to.to_string() }),
            (from, None) => {
                // The tags of somebody's own image never show a version, and that is worth no warning at each of its releases.
                let is_known =
                    self.new.rules.is_some() && !self.new.container.image_tag().starts_with(|first: char| first.is_ascii_digit());
                let is_other = from.is_some() && self.old.container.image_name() != self.new.container.image_name();
                (is_known || is_other)
                    .then(|| Doubt::NewVersion { tag: self.new.container.image_tag().chars().take(24).collect() })
            }
        }
    }

    /// Whether the new template reaches this release without a setting that makes it harmless, and the old one has not.
    fn reaches(&self, release: &str) -> bool {
        let Some((from, to)) = self.from.as_ref().zip(self.to.as_ref()) else { return false };
        let caveat = to.rules.caveats.iter().find(|caveat| caveat.release.as_deref() == Some(release));
        let is_lifted = |data: &StoredData<'_>| caveat.is_some_and(|caveat| data.settings.says_any(&caveat.lifted_by));
        let is_new = (!self.keeps_tag() && from.compare_with(release).is_lt()) || is_lifted(self.old);
        from.rules.title == to.rules.title && to.is_at_least(release) && is_new && !is_lifted(self.new)
    }

    /// The limits that the database has reported, such as MongoDB's compatibility version.
    fn of_limits(&self) -> Option<Objection> {
        let (server, to) = self.answer.zip(self.to.as_ref())?;
        let is_too_old = |limit: &&Limit| !self.keeps_tag() && to.compare_with(&limit.release).is_lt();
        let limit =
            server.blocks.iter().find(|limit| self.reaches(&limit.release)).or_else(|| server.needs.iter().find(is_too_old))?;
        Some(Objection::Unready { to: to.to_string(), why: limit.why.trim_end_matches('.').to_owned() })
    }

    fn doubt_about_limits(&self) -> Option<Doubt> {
        let (from, to) = self.versions()?;
        let may_be_reached = |limit: &Limit| to.compare_with(&limit.release).is_eq() && !to.is_at_least(&limit.release);
        if self.answer.is_some_and(|server| !server.has_unknown_limits && !server.blocks.iter().any(may_be_reached)) {
            return None;
        }
        let applies = |release: Option<&str>| release.map_or_else(|| !from.has_series_of(to), |release| self.reaches(release));
        to.rules.caveats.iter().find(|caveat| applies(caveat.release.as_deref())).map(|caveat| Doubt::Unasked(&caveat.warning))
    }

    /// The old and the new C library, as far as they are certain. Two tags of one image differ only if one of them says so.
    fn libraries(&self) -> (Option<&str>, Option<&'static str>) {
        let said = self.answer.and_then(|server| server.libc.as_deref());
        let is_one_image =
            self.old.source() == self.new.source() && self.old.container.image_name() == self.new.container.image_name();
        match (self.old.libc(), self.new.libc()) {
            (old, new) if is_one_image && old == new => (None, None),
            (old, new) if is_one_image => (old.or(said), new),
            _ => (self.old.certain_libc().or(said), self.new.certain_libc()),
        }
    }

    fn of_libc(&self) -> Option<Objection> {
        let (from, to) = self.libraries();
        from.zip(to).filter(|(from, to)| from != to).map(|(from, to)| Objection::Libc { from: from.to_owned(), to })
    }

    fn of_distribution(&self) -> Option<Objection> {
        let (from, to) = self.old.distribution().zip(self.new.distribution())?;
        let is_harmless = from == to || self.answer.is_some_and(|server| server.sorts_without_libc);
        (!is_harmless).then_some(Objection::Distribution { from, to })
    }

    fn doubt_about_libc(&self) -> Option<Doubt> {
        matches!(self.libraries(), (Some(MUSL), None) | (None, Some(MUSL))).then_some(Doubt::Libc)
    }

    /// Whether the new template turns on a setting that needs preparation, such as Redis's `appendonly`.
    fn turns_switch_on(&self) -> bool {
        let Some(switch) = &self.new.description.switch else { return false };
        let is_on = |data: &StoredData<'_>| {
            let seems_on = || data.settings.says_any(&switch.on_with) && !data.settings.says_any(&switch.off_with);
            data.launch.as_ref().and_then(Launch::appends).unwrap_or_else(seems_on)
        };
        is_on(self.new) && !is_on(self.old)
    }

    /// Whether Redis would load another file than the one that it writes now.
    fn of_files(&self) -> Option<Objection> {
        let (old, new) = self.old.launch.as_ref().zip(self.new.launch.as_ref())?;
        let switch = self.new.description.switch.as_ref()?;
        let has_said_so =
            || self.answer.is_some_and(|server| server.settings.iter().any(|setting| switch.on_with.contains(setting)));
        let (has_appended, will_append) = (old.appends().unwrap_or_else(has_said_so), new.appends()?);
        if has_appended && !will_append && old.takes_snapshots() == Some(false) {
            let remedy = "Add a save point first, and turn off `appendonly` in a second change".to_owned();
            return Some(Objection::File { from: "the append-only file".to_owned(), to: "a snapshot".to_owned(), remedy });
        }
        let names = match (has_appended, will_append) {
            (true, true) => APPEND_ONLY_NAMES,
            (_, false) if old.takes_snapshots() != Some(false) => SNAPSHOT_NAMES,
            _ => &[],
        };
        names.iter().find_map(|&(key, default)| {
            let (from, to) = (old.directive(key, default)?, new.directive(key, default)?);
            (from != to).then(|| Objection::File {
                from: format!("`{from}`"),
                to: format!("`{to}`"),
                remedy: format!("Keep `{key}` as it is"),
            })
        })
    }

    fn of_switch(&self) -> Option<Objection> {
        let switch = self.new.description.switch.as_ref().filter(|_| self.turns_switch_on())?;
        let is_off = self.answer?.settings.iter().any(|setting| switch.off_with.contains(setting));
        is_off.then_some(Objection::Switch { why: &switch.refusal })
    }

    fn doubt_about_switch(&self) -> Option<Doubt> {
        let switch = self.new.description.switch.as_ref().filter(|_| self.turns_switch_on())?;
        self.answer.is_none_or(|server| server.settings.is_empty()).then_some(Doubt::Unasked(&switch.warning))
    }
}
