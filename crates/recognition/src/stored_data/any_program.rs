//! What a change of the pod template does to the data of any program. The evidence is the mounts of the policy's container, the paths in
//! its arguments and variables, and the answer of the policy's `inspect`.

use std::path::Path;

use guardian_ledger::{Limit, Server};
use guardian_objects::pod_template::with_only;
use guardian_objects::{Container, PodTemplate, Volume};

use super::folder::{Folder, Location};
use super::objection::{Doubt, Objection};
use super::version::{HIGHEST_MAJOR, compare, numbers};

/// The fields of a container that can lead its program to another folder.
const LAUNCH: [&str; 6] = ["image", "command", "args", "env", "envFrom", "workingDir"];
/// A flag or a variable names the data folder if its name has one of the first words, and none of the second.
const FOR_DATA: [&str; 3] = ["data", "db", "stor"];
const FOR_OTHER_FILES: [&str; 7] = ["log", "backup", "dump", "snapshot", "tmp", "temp", "cache"];

/// The policy's container in one pod template.
#[derive(Debug)]
pub struct AnyProgram<'t> {
    /// The container of the program.
    pub container: &'t Container,
    mounts: Folder<'t>,
}

impl<'t> AnyProgram<'t> {
    /// The container with this name, or without a name the first one with a PVC.
    pub fn of(template: &'t PodTemplate, name: Option<&str>) -> Option<Self> {
        match name {
            Some(name) => Self::all(template).find(|program| name == program.name()),
            None => Self::all(template).min_by_key(|program| program.claims().next().is_none()),
        }
    }

    /// Finds this container in another template, where it may have another name or position.
    pub fn find_in<'o>(&self, template: &'o PodTemplate) -> Option<AnyProgram<'o>> {
        let renamed = || AnyProgram::all(template).find(|other| self.loses_claims(other).is_none());
        AnyProgram::of(template, Some(self.name())).or_else(renamed).or_else(|| AnyProgram::of(template, None))
    }

    fn all(template: &'t PodTemplate) -> impl Iterator<Item = Self> {
        let pod = template.spec();
        pod.containers().iter().map(move |container| Self {
            container,
            mounts: Folder { pod, container, named: None, default: None, is_well_known: false, declared: None, parts: &[] },
        })
    }

    /// The name by which messages call the program.
    pub fn name(&self) -> &'t str {
        self.container.name()
    }

    /// The PVCs to which it can write, each with its path in the container.
    fn claims(&self) -> impl Iterator<Item = (&'t Path, Location<'t>)> {
        self.mounts.claims().filter(|(at, _)| !self.mounts.is_read_only(at))
    }

    /// The objection to a template with none of this one's PVCs.
    pub fn loses_claims(&self, new: &AnyProgram<'_>) -> Option<Objection> {
        let (_, first) = self.claims().next()?;
        let keeps_one = self.claims().any(|(_, ours)| new.mounts.claims().any(|(_, theirs)| theirs.volume == ours.volume));
        (!keeps_one).then(|| Objection::Unmounted { container: new.name().to_owned(), volume: first.volume.to_owned() })
    }

    /// Why `new` would not find the data. `folders` are where the running program has it.
    pub fn objection_to_place(&self, new: &AnyProgram<'_>, folders: &[&Path]) -> Option<Objection> {
        self.loses_claims(new).or_else(|| folders.iter().find_map(|folder| self.misses(new, folder)))
    }

    fn misses(&self, new: &AnyProgram<'_>, folder: &Path) -> Option<Objection> {
        let from = self.mounts.locate(folder)?;
        let is_reachable =
            new.mounts.claims().any(|(_, mounted)| mounted.volume == from.volume && from.path.starts_with(&mounted.path));
        let looks_in = self.next_folder(new, folder).or((!is_reachable).then_some(folder))?;
        let to = match new.mounts.locate(looks_in) {
            Some(to) if to == from => {
                return (new.mounts.is_read_only(looks_in) && !self.mounts.is_read_only(folder)).then_some(Objection::ReadOnly);
            }
            Some(to) => to.to_string(),
            None => format!("{}, which is on no PVC", looks_in.display()),
        };
        Some(Objection::Misses { from: from.to_string(), to })
    }

    /// Where the program of `new` looks for the data that is now in `folder`, if that is certain.
    fn next_folder<'a>(&self, new: &'a AnyProgram<'_>, folder: &'a Path) -> Option<&'a Path> {
        let ours = self.paths();
        let theirs = new.paths();
        let added: Vec<&(&str, &Path)> = theirs.iter().filter(|setting| !ours.contains(setting)).collect();
        if theirs.iter().any(|(_, path)| *path == folder) {
            // A start script may link the folder to a new path.
            return added.is_empty().then_some(folder);
        }
        if let [(_, path)] =
            added.iter().filter(|(key, _)| is_for_data(key) && ours.contains(&(*key, folder))).collect::<Vec<_>>()[..]
        {
            return path.is_absolute().then_some(path);
        }
        let starts_alike = with_only(self.container, &LAUNCH) == with_only(new.container, &LAUNCH);
        (starts_alike && !new.has_unseen_settings()).then_some(folder)
    }

    /// Why `new` may not find the data.
    pub fn doubt_about_place(&self, new: &AnyProgram<'_>, folders: &[&Path]) -> Option<Doubt> {
        let folders: Vec<&Path> = folders.iter().copied().filter(|folder| self.mounts.locate(folder).is_some()).collect();
        let has_folder = |path: &Path| folders.iter().any(|folder| folder.starts_with(path));
        let mut places = self.claims().map(|(at, _)| at).filter(|at| !has_folder(at)).chain(folders.iter().copied());
        if let Some(moved) = places.find(|at| self.mounts.locate(at) != new.mounts.locate(at) || new.mounts.is_read_only(at)) {
            return Some(Doubt::Mount { volume: self.mounts.locate(moved)?.volume.to_owned() });
        }
        let may_have_data = |(key, path): &(&str, &Path)| if folders.is_empty() { is_for_data(key) } else { has_folder(path) };
        let theirs = new.paths();
        let mut named = self.paths().into_iter().filter(may_have_data).filter(|(_, path)| self.mounts.locate(path).is_some());
        if let Some((_, gone)) = named.find(|(_, path)| theirs.iter().all(|(_, other)| other != path)) {
            return Some(Doubt::Folder { folder: gone.display().to_string() });
        }
        self.claims().next()?;
        let ours = self.paths();
        let added =
            theirs.iter().find(|(key, path)| is_data_folder(key) && !folders.contains(path) && !ours.contains(&(key, path)));
        let has_other_directory = self.container.working_dir_as_written() != new.container.working_dir_as_written();
        let key = added.map(|(key, _)| *key).or(has_other_directory.then_some("workingDir"))?;
        Some(Doubt::Setting { key: key.chars().take(40).collect() })
    }

    /// Whether the two differ in where they may look for the data.
    pub fn differs_in_place(&self, other: &AnyProgram<'_>) -> bool {
        self.doubt_about_place(other, &[]).is_some() || other.doubt_about_place(self, &[]).is_some()
    }

    /// The paths in its command, arguments and variables, each with the word before it.
    fn paths(&self) -> Vec<(&'t str, &'t Path)> {
        let arguments = self.container.command_and_args().into_iter();
        let variables = self.container.env().iter().flat_map(|variable| [variable.name(), variable.value().unwrap_or_default()]);
        let is_separator = |letter: char| letter.is_whitespace() || "=:;,\"'".contains(letter);
        let words: Vec<&str> =
            arguments.chain(variables).flat_map(|text| text.split(is_separator)).filter(|word| !word.is_empty()).collect();
        let is_path = |key: &str, word: &str| (word.starts_with('/') || is_data_folder(key)) && !word.contains('$');
        let pairs = words.iter().zip(words.iter().skip(1));
        pairs.filter(|(key, word)| is_path(key, word)).map(|(key, path)| (*key, Path::new(*path))).collect()
    }

    /// Whether a ConfigMap, which can change together with the template, may name the folder.
    fn has_unseen_settings(&self) -> bool {
        let is_configuration = |volume: &Volume| {
            volume.kinds().any(|kind| ["configMap", "projected"].contains(&kind)) || volume.name().contains("conf")
        };
        self.mounts.pod.volumes().iter().any(is_configuration)
            || self.container.env().iter().any(|variable| variable.config_map_key().is_some())
            || !self.container.env_from().is_empty()
    }

    /// Compares the tag of `new` with the releases that the running program has ruled out.
    pub fn objection_to_release(&self, new: &AnyProgram<'_>, server: &Server) -> Result<Option<Objection>, Doubt> {
        let tag = new.container.image_tag();
        let has_limits = server.has_unknown_limits || !server.blocks.is_empty() || !server.needs.is_empty();
        if !has_limits || tag == self.container.image_tag() {
            return Ok(None);
        }
        let image = format!("{}:{tag}", new.container.image_name());
        let doubt = || Doubt::Release { image: image.chars().take(48).collect() };
        let from = release(self.container.image_tag());
        let to = release(tag);
        let running = release(server.version.as_deref().and_then(|version| version.rsplit(' ').next()).unwrap_or_default());
        let is_date = |numbers: &[u32]| numbers.first().map(|first| *first > HIGHEST_MAJOR);
        let has_same_scheme =
            server.blocks.iter().chain(&server.needs).all(|limit| is_date(&release(&limit.release)) == is_date(&to));
        // The tags of somebody's own image may count its builds, and not the releases of the program.
        let shows_version = from.first().zip(running.first()).is_none_or(|(tagged, said)| tagged == said);
        let shows_version = shows_version && server.needs.iter().all(|limit| compare(&from, &release(&limit.release)).is_ge());
        if to.is_empty() || !has_same_scheme || !shows_version || self.container.image_name() != new.container.image_name() {
            return Err(doubt());
        }
        let has_reached =
            |version: &[u32], limit: &Limit| compare(&[version, &[0; 3]].concat(), &release(&limit.release)).is_ge();
        let ahead =
            || server.blocks.iter().filter(|limit| !has_reached(if running.is_empty() { &from } else { &running }, limit));
        let too_old = || server.needs.iter().find(|limit| compare(&to, &release(&limit.release)).is_lt());
        if let Some(limit) = ahead().find(|limit| has_reached(&to, limit)).or_else(too_old) {
            return Ok(Some(Objection::RuledOut { image, why: limit.why.trim_end_matches('.').to_owned() }));
        }
        let may_reach = ahead().any(|limit| compare(&to, &release(&limit.release)).is_eq());
        if may_reach || server.has_unknown_limits { Err(doubt()) } else { Ok(None) }
    }
}

fn is_for_data(key: &str) -> bool {
    let key = key.to_lowercase();
    let has_any = |words: &[&str]| words.iter().any(|word| key.contains(word));
    has_any(&FOR_DATA) && !has_any(&FOR_OTHER_FILES) && !key.starts_with('/')
}

fn is_data_folder(key: &str) -> bool {
    is_for_data(key) && ["dir", "directory", "path", "folder"].iter().any(|word| key.to_lowercase().ends_with(word))
}

/// The numbers of a release such as `v1.5.1-alpine` or `RELEASE.2022-10-29T06-21-33Z`.
fn release(text: &str) -> Vec<u32> {
    let text = text.trim_start_matches("RELEASE.").trim_start_matches('v');
    match text.get(..10).filter(|start| start.parse::<jiff::civil::Date>().is_ok()) {
        Some(date) => numbers(&date.replace('-', ".")),
        None => numbers(text.split(['-', '_', '+']).next().unwrap_or_default()),
    }
}
