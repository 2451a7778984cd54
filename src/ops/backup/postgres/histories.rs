//! The archiver and the replay with a real PostgreSQL, and without a cluster. `make histories` runs these tests in the images of several
//! versions, as the user postgres.
//!
//! | module | what |
//! |---|---|
//! | `local` | the server, the place of a restore and the repository, all on this machine |
//! | `cases` | situations in which a restore once gave other data than that of its moment, or none |
//! | `random` | an administrator who does all of that and more, in a random order |

mod cases;
mod local;
mod random;

use std::fs;

use guardian_backup::postgres::{Archive, Log};
use jiff::Timestamp;
use local::{Directory, Postgres, RESTORED, Volume, shell};

use super::archiver::Archiver;
use super::replay::{Replayer, Target};
use super::repository::Repository as _;
use super::rescue;
use crate::plumbing::failure::Failure;

const INSTALLATION: &str = "installation";
/// Prints the name and a digest of the rows of each table.
const TABLES: &str = r"select format('select %L, count(*), md5(string_agg(one::text, %L order by one::text)) from %I one', relname, '', relname)
    from pg_class where relkind = 'r' and relnamespace = 'public'::regnamespace order by relname \gexec";

/// A running server with an empty archive.
struct World {
    server: Postgres,
    repository: Directory,
}

impl World {
    fn new(segment_megabytes: u32) -> Self {
        Self { server: Postgres::create(segment_megabytes), repository: Directory::default() }
    }

    const fn archiver(&self) -> Archiver<'_, Directory, Postgres> {
        Archiver { repository: &self.repository, primary: self.server, installation: INSTALLATION, volume: 0, image: "" }
    }

    async fn archive(&self) -> Archive {
        self.repository.archive().await.unwrap()
    }

    async fn log(&self) -> Result<Log, Failure> {
        self.archiver().log(&mut self.archive().await).await
    }

    async fn base(&self) {
        self.archiver().base(self.archive().await).await.unwrap().growing_window(INSTALLATION).unwrap();
    }

    /// Crashes the server, and saves its log while its control file is damaged. The server can start again afterwards.
    async fn rescue(&self) -> Result<Option<Timestamp>, Failure> {
        let control = format!("{}/global/pg_control", local::LIVE);
        self.server.stop("immediate");
        let sound = fs::read(&control).unwrap();
        fs::write(&control, [0; 8192]).unwrap();
        let rescued = rescue::from_volume(&self.repository, INSTALLATION, &Volume).await;
        fs::write(&control, sound).unwrap();
        rescued
    }

    /// The time by the server's clock.
    fn now(&self) -> Timestamp {
        self.server.sql("postgres", "select clock_timestamp()").trim().parse().unwrap()
    }

    /// What the server has now.
    fn data(&self) -> String {
        data_at(local::SOCKET)
    }

    async fn target(&self, moment: Timestamp) -> Target {
        Target::find(&self.repository, self.archive().await.with_rescued_logs().recovery(moment, "").unwrap()).await.unwrap()
    }

    const fn replayer<'a>(&'a self, target: &'a Target) -> Replayer<'a, Directory, Volume> {
        Replayer { repository: &self.repository, shell: &Volume, target, keeps_subscriptions: false }
    }

    /// What a restore to a moment has.
    async fn restored(&self, moment: Timestamp) -> String {
        local::clear(RESTORED);
        self.replayer(&self.target(moment).await).restore().await.unwrap_or_else(|error| panic!("{moment}: {error}"));
        data_at("/guardian-restore")
    }
}

impl Drop for World {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let log = fs::read_to_string(local::LOG).unwrap_or_default();
            Vec::from_iter(log.lines().rev().take(15)).iter().rev().for_each(|line| println!("{line}"));
        }
    }
}

/// The databases of the server with this socket, each with a digest of its tables.
fn data_at(socket: &str) -> String {
    let psql = |input: &str| {
        shell(&format!("PGOPTIONS='-c statement_timeout=0' psql -XAtq -v ON_ERROR_STOP=1 -h {socket} postgres"), input)
    };
    let databases = psql("select datname from pg_database where not datistemplate order by 1").unwrap();
    psql(&String::from_iter(databases.lines().map(|name| format!("\\echo {name}\n\\connect {name}\n{TABLES}\n")))).unwrap()
}
