//! The script that swaps the files of a volume is killed before each of its commands.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use guardian_backup::exchange::{DataMount, DiskUsage, VolumeStep, removal};
use guardian_ledger::Exchange;
use guardian_ledger::SideName::{self, New, Old};
use tempfile::TempDir;

/// Stands in for each program that changes files. It kills the script when the number in the file `left` has run out.
const COUNTING: &str = r#"#!/bin/sh
read -r left < "$KIT/left"
[ "$left" != 0 ] || { kill -9 $PPID; exit 1; }
echo $((left - 1)) > "$KIT/left"
[ "${0##*/}" = sync ] || PATH=$REAL_PATH exec "${0##*/}" "$@"
"#;
const NEVER: usize = 1_000_000;

/// A volume, and the database's folder on it.
struct Volume(TempDir, &'static str);

impl Volume {
    /// The old data is at the top of the volume, and the new data has one name in common with it.
    fn filled() -> Self {
        let volume = Self(TempDir::new().unwrap(), "");
        let kit = volume.0.path();
        for program in ["mv", "mkdir", "rm", "sync"] {
            fs::write(kit.join(program), COUNTING).unwrap();
            fs::set_permissions(kit.join(program), fs::Permissions::from_mode(0o755)).unwrap();
        }
        for (folder, names, content) in
            [("volume", [".hidden", "a b", "data"], "old"), ("volume/.guardian-exchange/id/new", ["-x", "18", "data"], "new")]
        {
            fs::create_dir_all(kit.join(folder)).unwrap();
            names.iter().for_each(|name| fs::write(kit.join(folder).join(name), content).unwrap());
        }
        volume
    }

    /// Whether all steps have succeeded within this number of commands.
    fn run(&self, steps: &[(VolumeStep, SideName)], commands: usize) -> bool {
        fs::write(self.0.path().join("left"), format!("{commands}\n")).unwrap();
        steps.iter().all(|(step, side)| self.output(*step, *side).status.success())
    }

    fn output(&self, step: VolumeStep, side: SideName) -> Output {
        let kit = self.0.path();
        let path = std::env::var("PATH").unwrap();
        let mount = DataMount {
            mount_path: self.path("").display().to_string(),
            folders: [self.1.to_owned()].into(),
            ..DataMount::default()
        };
        let words = step.command(&Exchange { id: "id".to_owned(), ..Exchange::default() }, side, &[mount]);
        let mut script = Command::new(&words[0]);
        script.args(&words[1..]).env("KIT", kit).env("REAL_PATH", &path);
        script.env("PATH", format!("{}:{path}", kit.display())).output().unwrap()
    }

    fn path(&self, within: &str) -> PathBuf {
        self.0.path().join("volume").join(within)
    }

    fn look(&self) -> DiskUsage {
        DiskUsage::parse(&String::from_utf8_lossy(&self.output(VolumeStep::Look, Old).stdout)).remove(0)
    }

    fn swap(&self, target: SideName, commands: usize) -> bool {
        self.run(&[(VolumeStep::SetAside, target.other()), (VolumeStep::PutInPlace, target)], commands)
    }

    fn files(&self, folder: &str) -> String {
        let entries = fs::read_dir(self.0.path().join("volume").join(folder)).into_iter().flatten();
        let files = entries.map(|entry| entry.unwrap().path()).filter(|path| Path::is_file(path));
        files.map(|path| fs::read_to_string(path).unwrap()).collect()
    }

    fn is_marked(&self) -> bool {
        self.0.path().join("volume/.guardian-exchange/half-swapped").exists()
    }
}

#[test]
fn a_swap_that_is_killed_anywhere_is_marked_and_can_be_finished_or_undone() {
    for commands in 0.. {
        for target in [New, Old] {
            let volume = Volume::filled();
            if volume.swap(New, commands) {
                assert!(commands > 10, "{commands}");
                return;
            }
            let is_whole = ["oldoldold", "newnewnew"].contains(&volume.files("").as_str());
            assert!(is_whole || volume.is_marked(), "{commands}");
            assert!(is_whole || !volume.run(&[(VolumeStep::Remove, Old)], NEVER), "{commands}");
            assert!(volume.swap(target, NEVER) && !volume.is_marked(), "{commands}");
            let aside = format!(".guardian-exchange/id/{}", target.other().as_str());
            assert_eq!(
                [volume.files(""), volume.files(&aside)],
                [target, target.other()].map(|side| side.as_str().repeat(3)),
                "{commands}"
            );
        }
    }
}

#[test]
fn a_removal_leaves_only_the_files_in_place() {
    let volume = Volume::filled();
    assert!(volume.swap(New, NEVER) && volume.run(&removal(Old), NEVER));
    assert_eq!((volume.files("").as_str(), volume.0.path().join("volume/.guardian-exchange").exists()), ("newnewnew", false));
}

#[test]
fn the_users_files_beside_the_data_outlast_a_swap_an_undo_and_a_removal() {
    for last in [New, Old] {
        let volume = Volume(Volume::filled().0, "data");
        fs::write(volume.path("-x"), "mine").unwrap();
        assert_eq!((volume.look().data.len(), volume.look().others.len()), (1, 3));
        assert!(volume.swap(New, NEVER));
        assert_eq!(Vec::from_iter(volume.look().aside.into_iter().map(|entry| entry.name)), ["data"]);
        assert!(volume.swap(last, NEVER) && volume.run(&removal(last.other()), NEVER));
        let contents = ["data", "-x", "a b", ".hidden"].map(|name| fs::read_to_string(volume.path(name)).unwrap());
        assert_eq!(contents, [last.as_str(), "mine", "old", "old"]);
    }
}

#[test]
fn a_file_in_the_folder_around_the_data_is_reported() {
    let volume = Volume(Volume::filled().0, "18/docker");
    fs::create_dir_all(volume.path("18/docker/base")).unwrap();
    assert_eq!(volume.look().neighbours, []);
    fs::write(volume.path("18/dump.sql"), "mine").unwrap();
    assert_eq!(volume.look().neighbours[0].name, "18/dump.sql");
}

#[test]
fn a_dump_in_the_data_directory_is_found_on_both_sides_of_a_swap() {
    let volume = Volume(Volume::filled().0, "18/docker");
    fs::create_dir_all(volume.path("18/docker/backups")).unwrap();
    fs::write(volume.path("18/docker/backups/all.sql.gz"), "mine").unwrap();
    assert_eq!(volume.look().dumps[0].name, "18/docker/backups/all.sql.gz");
    assert!(volume.swap(New, NEVER));
    assert_eq!((volume.look().dumps.len(), volume.look().dumps_aside.len()), (0, 1));
}

#[test]
fn another_user_can_enter_a_former_data_directory_and_a_new_owner_of_the_old_files_is_noticed() {
    let volume = Volume::filled();
    let mode = || fs::metadata(volume.path("")).unwrap().permissions().mode() & 0o777;
    fs::create_dir(volume.path("base")).unwrap();
    fs::set_permissions(volume.path(""), fs::Permissions::from_mode(0o700)).unwrap();
    assert!(volume.swap(New, NEVER));
    assert_eq!((mode(), volume.look().former_owner), (0o711, None));
    // Only root could change the owner itself.
    fs::write(volume.path(".guardian-exchange/id/owner"), "700 54321\n").unwrap();
    assert_eq!(volume.look().former_owner, Some(54321));
    assert!(volume.swap(Old, NEVER));
    assert_eq!(mode(), 0o700);
}
