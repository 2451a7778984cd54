//! Seeded random histories. The test notes the data at random moments, and each one that the archive calls restorable has to give it.

use std::collections::BTreeMap;
use std::env;

use fastrand::Rng;
use jiff::{SignedDuration, Timestamp};

use super::super::archiver;
use super::local::{LIVE, RESTORED, clear, shell};
use super::{INSTALLATION, World};

/// The number of things that happen in one history.
const STEPS: usize = 40;

struct Administrator {
    world: World,
    random: Rng,
    /// The data at each moment, and what happened next.
    moments: BTreeMap<Timestamp, (String, &'static str)>,
    /// When the snapshot of the volume was taken, if there is one.
    snapshot: Option<Timestamp>,
}

impl Administrator {
    /// Returns the name of what has happened.
    async fn act(&mut self) -> &'static str {
        let (server, database, table) = (self.world.server, self.database(), format!("t{}", self.random.u8(..3)));
        let (rows, number) = (10_u32.pow(self.random.u32(..5)), self.random.u32(..));
        let create = format!("create table if not exists {table} (id int, note text);");
        let fill =
            format!("{create} insert into {table} select n, repeat(md5(n || '{number}'), 5) from generate_series(1, {rows}) n;");
        // A statement may fail, as on a table that a prepared transaction has locked. Then that is what has happened.
        let sql = |name, statements: &str| {
            drop(server.try_sql(&database, statements));
            name
        };
        match self.random.u8(..100) {
            0..18 => sql("insert", &fill),
            18..24 => sql("update", &format!("{fill} update {table} set note = '{number}' where id % 3 = 0")),
            24..30 => sql("delete", &format!("{fill} delete from {table} where id % 2 = 0; vacuum {table}")),
            30..32 => sql("rollback", &format!("begin; {fill} drop table {table}; rollback")),
            32..35 => sql("truncate", &format!("truncate {table}")),
            35..38 => sql("drop table", &format!("drop table {table}")),
            38..41 => sql(
                "rewrite",
                &format!("{create} create index on {table} (id); alter table {table} add c{number} serial; vacuum full"),
            ),
            41..47 => {
                sql("create database", &format!("create database db{number} template template0;\n\\connect db{number}\n{fill}"))
            }
            47..55 if database != "postgres" => {
                sql("drop database", &format!("\\connect postgres\ndrop database {database} with (force)"))
            }
            55..58 => sql("prepare", &format!("{create} begin; {fill} prepare transaction 'p{number}'")),
            58..61 => sql(
                "commit prepared",
                r"select format('commit prepared %L', gid) from pg_prepared_xacts where database = current_database() \gexec",
            ),
            61..65 => self.change_settings(),
            65..69 => self.restart(),
            69..76 => self.snapshot_or_put_back().await,
            76..78 => self.promote(),
            78..81 => self.break_the_log(&fill).await,
            81..83 => self.base_backup().await,
            83..86 => self.lose_control_file(&fill).await,
            86..89 => self.lose_snapshot().await,
            89..93 => self.runs_in_one_segment(&table).await,
            _ => self.log_run().await,
        }
    }

    fn database(&mut self) -> String {
        let all = self.world.server.sql("postgres", "select datname from pg_database where not datistemplate order by 1");
        self.random.choice(Vec::from_iter(all.lines())).unwrap().to_owned()
    }

    fn change_settings(&mut self) -> &'static str {
        let settings = [
            "max_prepared_transactions = 50",
            "wal_level = logical",
            "wal_compression = on",
            "full_page_writes = off",
            "track_commit_timestamp = on",
        ];
        self.world.server.restart_with(self.random.choice(settings).unwrap());
        "settings"
    }

    fn restart(&mut self) -> &'static str {
        let mode = self.random.choice(["fast", "immediate"]).unwrap();
        self.world.server.stop(mode);
        self.world.server.start(LIVE);
        mode
    }

    fn promote(&self) -> &'static str {
        self.world.server.stop("immediate");
        self.world.server.start_as_standby_and_promote();
        "promotion"
    }

    /// Returns once the server runs again. The end of the rescued log has to give the data that it had.
    async fn lose_control_file(&mut self, fill: &str) -> &'static str {
        self.log_run().await;
        drop(self.world.server.try_sql("postgres", fill));
        self.world.server.sql("postgres", "create table committed (); drop table committed");
        let data = self.world.data();
        let end = self.world.rescue().await.unwrap().unwrap();
        assert_eq!(self.world.restored(end).await, data);
        clear(RESTORED);
        self.world.server.start(LIVE);
        "damaged control file"
    }

    /// A quiet server stays in its segment, however often that is stored. The moments between the runs are restored.
    async fn runs_in_one_segment(&mut self, table: &str) -> &'static str {
        self.log_run().await;
        for _ in 0..2 {
            drop(self.world.server.try_sql("postgres", &format!("insert into {table} (id) values (0)")));
            self.moments.insert(self.world.now(), (self.world.data(), "run in the same segment"));
            self.log_run().await;
        }
        "runs in one segment"
    }

    /// A run comes first, so that no moment depends on log that only the volume has.
    async fn lose_snapshot(&mut self) -> &'static str {
        self.log_run().await;
        self.world.repository.damage_recent(self.random.usize(..4));
        self.log_run().await;
        "damaged repository"
    }

    /// A snapshot that is put back and promoted is like a standby that has lagged.
    async fn snapshot_or_put_back(&mut self) -> &'static str {
        let (server, now) = (self.world.server, self.world.now());
        server.stop("immediate");
        let Some(taken) = self.snapshot.take() else {
            shell(&format!("rm -rf /data/snapshot; cp -a {LIVE} /data/snapshot"), "").unwrap();
            self.snapshot = Some(now);
            server.start(LIVE);
            return "snapshot";
        };
        // The writes since then are lost for good, unless the archive has them.
        let archive = self.world.archive().await;
        self.moments.retain(|moment, _| *moment <= taken || archive.recovery(*moment, "").is_ok());
        shell(&format!("rm -r {LIVE}; mv /data/snapshot {LIVE}"), "").unwrap();
        let is_promoted = self.random.bool();
        if is_promoted {
            self.world.server.start_as_standby_and_promote();
        } else {
            server.start(LIVE);
        }
        // It may stay in the segment that the archive ends in, and pass the stored position there.
        let advance =
            self.random.choice(["select pg_switch_wal();", "create table filler (note text); drop table filler;"]).unwrap();
        server.sql("postgres", &format!("select pg_current_xact_id(); {advance}").repeat(self.random.usize(..12)));
        if is_promoted { "failover with a loss" } else { "volume put back" }
    }

    async fn break_the_log(&mut self, fill: &str) -> &'static str {
        let (server, kind) = (self.world.server, self.random.choice(["minimal", "tablespace", "recycled"]).unwrap());
        match kind {
            "minimal" => server.restart_with("wal_level = minimal, max_wal_senders = 0"),
            "tablespace" => drop(
                shell("mkdir -p /data/fast", "").map(|_| server.sql("postgres", "create tablespace fast location '/data/fast'")),
            ),
            _ => server.restart_with("wal_keep_size = 0"),
        }
        drop(server.try_sql(
            "postgres",
            &format!("begin; {fill} commit; select pg_switch_wal(); checkpoint; select pg_current_xact_id(); checkpoint"),
        ));
        if self.random.bool() {
            drop(self.world.log().await);
        }
        match kind {
            "minimal" => server.restart_with("wal_level = replica"),
            "tablespace" => drop(server.sql("postgres", "drop tablespace fast")),
            _ => server.restart_with("wal_keep_size = '512MB'"),
        }
        kind
    }

    /// Like the CronJobs, it makes a base backup once the window has stopped growing.
    async fn log_run(&mut self) -> &'static str {
        self.world.log().await.unwrap();
        if self.world.archive().await.growing_window(INSTALLATION).is_err() {
            self.world.base().await;
        }
        "log"
    }

    async fn base_backup(&mut self) -> &'static str {
        self.world.base().await;
        let tomorrow = self.world.now() + SignedDuration::from_hours(24);
        archiver::merge(&self.world.repository, &self.world.archive().await.merges(INSTALLATION, tomorrow)).await.unwrap();
        "base backup and merge"
    }
}

/// Plays one history, and restores its moments. Returns how many were restored, and how many were refused.
async fn play(seed: u64) -> (usize, usize) {
    let mut random = Rng::with_seed(seed);
    let world = World::new(random.choice([1, 1, 2, 4, 16]).unwrap());
    world.server.sql("postgres", "create database shop");
    world.base().await;
    let (mut administrator, mut story) = (Administrator { world, random, moments: BTreeMap::new(), snapshot: None }, Vec::new());
    for _ in 0..STEPS {
        let (data, moment) = (administrator.world.data(), administrator.world.now());
        administrator.moments.insert(moment, (data, ""));
        let what = administrator.act().await;
        administrator.moments.entry(moment).and_modify(|(_, next)| *next = what);
        if what != "drop database" && administrator.random.u8(..4) > 0 {
            administrator.moments.remove(&moment);
        }
        story.push(what);
    }
    administrator.log_run().await;
    println!("seed {seed}: {}", story.join(", "));
    let Administrator { world, moments, .. } = &administrator;
    let (windows, mut refused) = (Vec::from_iter(world.archive().await.windows().into_iter().map(|(_, window)| window)), 0);
    for (moment, (data, next)) in moments {
        if windows.iter().any(|window| (window.from..=window.to).contains(moment)) {
            assert_eq!(world.restored(*moment).await, *data, "seed {seed}, at {moment}, before: {next}");
        } else {
            refused += 1;
        }
    }
    (moments.len() - refused, refused)
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn each_moment_that_the_archive_calls_restorable_gives_the_data_of_that_moment() {
    let number = |variable| env::var(variable).unwrap().parse::<u64>().unwrap();
    let (mut restored, mut refused, mut histories) = (0, 0, 0);
    while (restored.max(refused) as u64) < number("MOMENTS") {
        let counts = Box::pin(play(number("SEED") * 1000 + histories)).await;
        (restored, refused, histories) = (restored + counts.0, refused + counts.1, histories + 1);
    }
    println!("{histories} histories: {restored} moments restored, {refused} refused");
    assert!(restored > refused);
}
