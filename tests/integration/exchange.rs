//! The script that swaps the files of a volume is killed before each of its commands.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use guardian_core::exchange::Hidden;
use guardian_core::ledger::Toward::{self, New, Old};
use tempfile::TempDir;

/// Stands in for each program that changes files. It kills the script when the number in the file `left` has run out.
const COUNTING: &str = r#"#!/bin/sh
read -r left < "$KIT/left"
[ "$left" != 0 ] || { kill -9 $PPID; exit 1; }
echo $((left - 1)) > "$KIT/left"
[ "${0##*/}" = sync ] || PATH=$REAL_PATH exec "${0##*/}" "$@"
"#;
const NEVER: usize = 1_000_000;

struct Volume(TempDir);

impl Volume {
    /// The old data is at the top of the volume, and the new data has one name in common with it.
    fn filled() -> Self {
        let volume = Self(TempDir::new().unwrap());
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
    fn run(&self, steps: &[(&str, Toward)], commands: usize) -> bool {
        let (kit, path) = (self.0.path(), std::env::var("PATH").unwrap());
        fs::write(kit.join("left"), format!("{commands}\n")).unwrap();
        steps.iter().all(|(step, side)| {
            let words = Hidden::step(step, "id", *side, Old);
            let mut script = Command::new(&words[0]);
            script.args(&words[1..]).arg(kit.join("volume")).env("KIT", kit).env("REAL_PATH", &path);
            script.env("PATH", format!("{}:{path}", kit.display())).output().unwrap().status.success()
        })
    }

    fn swap(&self, toward: Toward, commands: usize) -> bool {
        self.run(&[("require", toward), ("set-aside", toward.other()), ("put-in-place", toward)], commands)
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
        for toward in [New, Old] {
            let volume = Volume::filled();
            if volume.swap(New, commands) {
                assert!(commands > 10, "{commands}");
                return;
            }
            let is_whole = ["oldoldold", "newnewnew"].contains(&volume.files("").as_str());
            assert!(is_whole || volume.is_marked(), "{commands}");
            assert!(is_whole || !volume.run(&[("remove", Old)], NEVER), "{commands}");
            assert!(volume.swap(toward, NEVER) && !volume.is_marked(), "{commands}");
            let aside = format!(".guardian-exchange/id/{}", toward.other().as_str());
            assert_eq!(
                [volume.files(""), volume.files(&aside)],
                [toward, toward.other()].map(|side| side.as_str().repeat(3)),
                "{commands}"
            );
        }
    }
}

#[test]
fn a_removal_leaves_only_the_files_in_place() {
    let volume = Volume::filled();
    assert!(volume.swap(New, NEVER) && volume.run(&[("remove", Old), ("remove-folder", New)], NEVER));
    assert_eq!((volume.files("").as_str(), volume.0.path().join("volume/.guardian-exchange").exists()), ("newnewnew", false));
}
