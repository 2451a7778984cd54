//! Point-in-time recovery for PostgreSQL. `guardian_core::backup::archive` decides.
//!
//! | module | what |
//! |---|---|
//! | `server` | the steps in a running server, which `server.sh` carries out |
//! | `files` | the formats in which files leave the server, rest in the repository, and enter a restore |
//! | `store` | one run of the log, one base backup, and the merging of finished days |
//! | `replay` | a pod in which `replay.sh` restores a base backup and replays the log |
//! | `restore`, `prove` | the restore of a StatefulSet or beside one, and the nightly proof with its retention |

mod files;
pub(super) mod prove;
pub(crate) mod replay;
pub(crate) mod restore;
pub(crate) mod server;
pub(crate) mod store;

/// The scripts of the built-in policies have `. FILE` where they include another one. Here, the parts are listed in their order.
fn script(parts: &[&str]) -> String {
    let is_code = |line: &&str| !line.starts_with(". ") && !line.starts_with('#') && !line.is_empty();
    ["#!/bin/sh", "set -eu"]
        .into_iter()
        .chain(parts.iter().flat_map(|part| part.lines().filter(is_code)))
        .flat_map(|line| [line, "\n"])
        .collect()
}

const FIND_SETTING: &str = include_str!("../../../engines/postgres/scripts/setting.sh");
