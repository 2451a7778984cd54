//! `put`: writes one of the guardian's files that everyone in the pod may read.

use alloc::format;
use alloc::vec::Vec;

use super::environment::Environment;
use super::exit::FAULT;
use super::files::{Durability, READABLE, put as place, read_whole};
use super::folder::RunnerFolder;
use super::stdio::complain;
use crate::protocol::{MAX_PUT, PUT_CONTENT, PUT_FILES, PUT_TAKES};

/// Replaces the file atomically with the content from the environment. If the content is the same, the file is not touched, so that programs that
/// watch it are not notified.
pub(super) fn put(folder: &RunnerFolder, env: &Environment, name: &[u8]) -> u8 {
    let Some(name) = PUT_FILES.into_iter().find(|file| file.as_bytes() == name) else {
        complain(&format!("{PUT_TAKES} one of {}", PUT_FILES.join(", ")));
        return FAULT;
    };
    let content = env.get(PUT_CONTENT.as_bytes()).map_or(&b""[..], Vec::as_slice);
    if content.is_empty() || content.len() > MAX_PUT {
        complain(&format!("{PUT_TAKES} 1 to {MAX_PUT} bytes from {PUT_CONTENT}, and there are {}", content.len()));
        return FAULT;
    }
    let path = folder.file(name);
    if read_whole(&path, MAX_PUT).is_ok_and(|there| there == content) {
        return 0;
    }
    match place(&path, content, READABLE, Durability::Cached) {
        Ok(()) => 0,
        Err(error) => {
            complain(&format!("{error}"));
            1
        }
    }
}
