//! The folders with copied runners in the containers of the simulated cluster. A folder ends with its container.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use guardian_cluster::runner::{Installation, Installed};

/// The copied runners.
#[derive(Debug, Default)]
pub struct Copies(Mutex<Folders>);

#[derive(Debug, Default)]
struct Folders {
    /// The ID of each container, with a folder in it.
    present: BTreeSet<(String, String)>,
    attempts: usize,
    refusal: Option<String>,
}

impl Copies {
    fn lock(&self) -> MutexGuard<'_, Folders> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The number of folders that were created and not removed.
    pub fn count(&self) -> usize {
        self.lock().present.len()
    }

    /// The number of execs that have tried to copy the runner.
    pub fn attempts(&self) -> usize {
        self.lock().attempts
    }

    /// From now on, no container can take the runner, for this reason.
    pub fn refuse(&self, why: &str) {
        self.lock().refusal = Some(why.to_owned());
    }

    /// Deletes all folders, as a program would that cleans `/tmp`.
    pub fn wipe(&self) {
        self.lock().present.clear();
    }

    pub(crate) fn has(&self, container_id: &str, folder: &str) -> bool {
        self.lock().present.contains(&(container_id.to_owned(), folder.to_owned()))
    }

    pub(crate) fn install(&self, container_id: &str, installation: &Installation<'_>) -> Installed {
        let mut folders = self.lock();
        folders.attempts += 1;
        let folder = (container_id.to_owned(), installation.place.folder.clone());
        if let Some(why) = &folders.refusal {
            return Installed::Nowhere(why.clone());
        }
        if !installation.is_new && !folders.present.contains(&folder) {
            return Installed::NotThere("the earlier folder is gone".to_owned());
        }
        folders.present.insert(folder);
        Installed::Works
    }

    pub(crate) fn remove(&self, container_id: &str, folder: &str) {
        self.lock().present.remove(&(container_id.to_owned(), folder.to_owned()));
    }
}
