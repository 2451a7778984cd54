//! Corrects what the `preflight` of a built-in policy says about its volumes, if that script has only seen the mount table.

use std::path::Path;

use guardian_ledger::stored_sentences::first_path;
use guardian_policy::finding::{DATA_NOT_ON_VOLUME, NOT_CHECKED, parse_line};
use guardian_policy::{Policy, Program};

use super::VARIABLE;

/// Prints the real path of each persistent mount and of each folder among its arguments, and the mount table. It needs only a shell.
/// PostgreSQL's WAL and its tablespaces count as folders too.
pub const PROBE: &str = r#"real() { (cd -P -- "$2" 2> /dev/null && printf '%s %s\n' "$1" "$PWD"); }
printf '%s\n' "$GUARDIAN_VOLUMES" | while IFS= read -r path; do [ -z "$path" ] || real volume "$path"; done
for path; do
  real folder "$path"
  [ ! -L "$path/pg_wal" ] || real folder "$path/pg_wal"
  for link in "$path"/pg_tblspc/*; do
    for table in "$link"/PG_*/[0-9]*/[0-9]*; do [ ! -e "$table" ] || real folder "$link"; break; done
  done
done
while read -r _ _ _ _ path rest; do
  rest=${rest#* - }
  [ -f "$path" ] || printf 'mount %s %s\n' "${rest%% *}" "$path"
done < /proc/self/mountinfo"#;

/// Whether the output of this `preflight` needs the review.
#[must_use]
pub fn is_needed(policy: &Policy, preflight: &Program) -> bool {
    policy.engine().is_some() && matches!(preflight, Program::Script { text, .. } if !text.contains(VARIABLE))
}

/// Whether a policy's `preflight` only warns of data that is on no volume.
#[must_use]
pub fn may_be_cache(policy: &Policy) -> bool {
    policy.cache || policy.engine().is_some_and(|engine| engine.name.starts_with("redis") || engine.name.starts_with("nats"))
}

/// What [`PROBE`] has printed.
#[derive(Debug, Default)]
pub struct MountTable {
    persistent: Vec<String>,
    data_folders: Vec<String>,
    mounts: Vec<MountPoint>,
}

#[derive(Debug)]
struct MountPoint {
    path: String,
    is_tmpfs: bool,
}

impl MountTable {
    /// Reads the output of [`PROBE`].
    #[must_use]
    pub fn parse(output: &str) -> Self {
        let mut table = Self::default();
        for (kind, rest) in output.lines().filter_map(|line| line.split_once(' ')) {
            match (kind, rest.split_once(' ')) {
                ("volume", _) => table.persistent.push(rest.to_owned()),
                ("folder", _) => table.data_folders.push(rest.to_owned()),
                ("mount", Some((file_system, path))) => {
                    table.mounts.push(MountPoint { path: path.replace(r"\040", " "), is_tmpfs: file_system == "tmpfs" });
                }
                _ => {}
            }
        }
        table
    }

    /// The output of `preflight` without its false alarms, and with the losses that it has missed. These are errors unless `may_be_cache`.
    #[must_use]
    pub fn correct(&self, preflight: &str, may_be_cache: bool) -> String {
        let mut lines: Vec<String> =
            preflight.lines().map(|line| self.excused(line).unwrap_or_else(|| line.to_owned())).collect();
        if !lines.iter().any(|line| is_loss(line)) {
            let severity = if may_be_cache { "warning" } else { "error" };
            for (folder, mount) in self.lost_folders() {
                lines.retain(|line| !(line.starts_with("ok: ") && first_path(line) == Some(folder)));
                lines.push(format!(
                    "{severity}: The data in {folder} is lost with the pod, because the mount at {mount} is no persistent volume of the \
                     container. Back it up, and mount a PVC at that very path. [{DATA_NOT_ON_VOLUME}]"
                ));
            }
            lines.extend(self.doubt());
        }
        lines.join("\n")
    }

    /// The line that replaces an alarm about a persistent volume on tmpfs.
    fn excused(&self, line: &str) -> Option<String> {
        let folder = first_path(line).filter(|_| is_loss(line))?;
        let mount = self.mount_of(folder).filter(|mount| mount.is_tmpfs && self.is_persistent(mount))?;
        Some(format!("ok: The data in {folder} is on the volume at {}.", mount.path))
    }

    /// Each data folder that is on a temporary mount, with the path of that. The scripts recognise the container's own file system.
    fn lost_folders(&self) -> impl Iterator<Item = (&str, &str)> {
        self.data_folders.iter().filter_map(|folder| {
            let mount = self.mount_of(folder).filter(|mount| mount.path != "/" && !self.is_persistent(mount))?;
            Some((folder.as_str(), mount.path.as_str()))
        })
    }

    /// If the data folder is unknown, any mount that hides a part of a persistent volume may have the data.
    fn doubt(&self) -> Option<String> {
        let is_within_volume = |mount: &MountPoint| self.persistent.iter().any(|path| Path::new(&mount.path).starts_with(path));
        let hiding = self.mounts.iter().find(|mount| !mount.is_tmpfs && !self.is_persistent(mount) && is_within_volume(mount))?;
        self.data_folders.is_empty().then(|| {
            format!(
                "warning: The mount at {} hides a part of a persistent volume, and is lost with the pod. Make sure that it has no data. [{NOT_CHECKED}]",
                hiding.path
            )
        })
    }

    fn mount_of(&self, folder: &str) -> Option<&MountPoint> {
        self.mounts.iter().filter(|mount| Path::new(folder).starts_with(&mount.path)).max_by_key(|mount| mount.path.len())
    }

    fn is_persistent(&self, mount: &MountPoint) -> bool {
        self.persistent.contains(&mount.path)
    }
}

fn is_loss(line: &str) -> bool {
    parse_line(line).is_some_and(|line| line.rule == Some(DATA_NOT_ON_VOLUME))
}
