//! The scripts of point-in-time recovery. The build generates each from the file with its name in `engines/postgres/archive`.

/// Runs beside a server, and reads its files and its log.
pub const SERVER: &str = include_str!(concat!(env!("OUT_DIR"), "/postgres-server.sh"));
/// Runs in the pod that unpacks a base backup and replays the log.
pub const REPLAY: &str = include_str!(concat!(env!("OUT_DIR"), "/postgres-replay.sh"));
/// Runs beside a server that has started on restored data.
pub const STARTED: &str = include_str!(concat!(env!("OUT_DIR"), "/postgres-started.sh"));
/// Runs in the pod that reads the log from the volume of a server that does not run.
pub const RESCUE: &str = include_str!(concat!(env!("OUT_DIR"), "/postgres-rescue.sh"));
