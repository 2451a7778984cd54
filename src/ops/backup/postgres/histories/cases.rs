//! Each of these situations stands for a kind of fault, and is too rare or too exact for the random histories to be relied on.

use std::fs;

use guardian_backup::postgres::transactions::Transaction;
use jiff::{SignedDuration, Timestamp};

use super::super::replay::{Replayer, Target};
use super::super::source::moment_before;
use super::super::{Unrestorable, archiver, transactions};
use super::local::{LIVE, Postgres, RESTORED, clear, shell};
use super::{INSTALLATION, World};

const ORDERS: &str = "create table orders as select generate_series(1, 1000) as id";

fn with_shop(segment_megabytes: u32) -> World {
    let world = World::new(segment_megabytes);
    world.server.sql("postgres", "create database shop");
    world.server.sql("shop", ORDERS);
    world
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn a_database_is_back_at_the_moment_before_its_drop_although_nothing_has_committed_since_the_base_backup() {
    let world = with_shop(1);
    world.base().await;
    let (data, before) = (world.data(), world.now());
    world.server.sql("postgres", "drop database shop");
    let (without_shop, after) = (world.data(), world.now());
    world.log().await.unwrap();
    assert!(data.contains("orders|1000|"), "{data}");
    assert_eq!([world.restored(before).await, world.restored(after).await], [data, without_shop]);
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn large_segments_timeouts_a_socket_among_the_files_and_limits_that_were_raised_later_do_no_harm() {
    let world = with_shop(64);
    shell(&format!("cat >> {LIVE}/postgresql.conf"), &format!("unix_socket_directories = '/tmp,{LIVE}'")).unwrap();
    world.server.restart_with("statement_timeout = 1, standard_conforming_strings = off");
    world.base().await;
    world.server.restart_with("max_prepared_transactions = 300, max_replication_slots = 20");
    drop(world.server.try_sql("postgres", "alter system set max_active_replication_origins = 20"));
    world.server.restart_with("statement_timeout = 0");
    let origins = "select pg_replication_origin_create('origin' || n), pg_replication_origin_advance('origin' || n, '0/1') from generate_series(1, 15) n;";
    let prepare = |number| format!("begin; insert into orders values ({number}); prepare transaction '{number}';\n");
    world.server.sql("shop", &format!("{origins}\n{} commit prepared '1'", String::from_iter((1..=250).map(prepare))));
    let (data, moment) = (world.data(), world.now());
    world.log().await.unwrap();
    assert_eq!(world.restored(moment).await, data);
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn installed_data_has_the_settings_that_changed_during_the_base_backup_and_no_enabled_subscription() {
    let world = with_shop(1);
    let subscribe = "create subscription news connection 'host=/nowhere' publication news with (connect = false); alter subscription news enable";
    world.server.sql("shop", &format!("alter system set work_mem = '8MB'; {subscribe}"));
    world.repository.during_base_backup.set(Some(|| drop(Postgres.sql("postgres", "alter system set work_mem = '128MB'"))));
    world.base().await;
    let (data, moment) = (world.data(), world.now());
    world.log().await.unwrap();
    let proof = Target::find(&world.repository, world.archive().await.proof(INSTALLATION, None).unwrap()).await.unwrap();
    world.replayer(&proof).prove().await.unwrap();
    clear(RESTORED);
    let target = world.target(moment).await;
    let keeping = Replayer { keeps_subscriptions: true, ..world.replayer(&target) };
    keeping.restore().await.unwrap();
    assert_eq!(keeping.query("select subenabled from pg_subscription").await.unwrap(), "t\n");
    clear(RESTORED);
    // The second run is the repetition of one that was killed after its last step.
    for _ in 0..2 {
        world.replayer(&target).install().await.unwrap();
    }
    let other = world.replayer(&proof).install().await.unwrap_err().to_string();
    assert!(other.contains(&format!("from a restore to {moment} ")), "{other}");
    world.server.stop("fast");
    world.server.start(RESTORED);
    assert_eq!(world.data(), data);
    assert_eq!(world.server.sql("postgres", "show work_mem; select subenabled from pg_subscription"), "128MB\nf\n");
    let refused = world.replayer(&target).install().await.unwrap_err();
    assert!(refused.to_string().contains("already has files") && Unrestorable::reason_for(&refused).is_none(), "{refused}");
    assert_eq!(world.data(), data);
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn what_no_replay_can_pass_fails_each_run_and_ends_the_window_also_if_it_is_over_before_the_next_run() {
    let world = with_shop(1);
    world.base().await;
    let minimal: [fn(); 2] =
        [|| Postgres.restart_with("wal_level = minimal, max_wal_senders = 0"), || Postgres.restart_with("wal_level = replica")];
    let tablespace: [fn(); 2] = [
        || drop(shell("mkdir -p /data/fast", "").map(|_| Postgres.sql("shop", "create tablespace fast location '/data/fast'"))),
        || drop(Postgres.sql("shop", "drop tablespace fast")),
    ];
    for ([begin, end], words) in [(minimal, "minimal"), (tablespace, "tablespace")] {
        let before = world.archive().await.last_window(INSTALLATION);
        begin();
        assert!(world.log().await.unwrap_err().to_string().contains(words));
        end();
        world.log().await.unwrap();
        let archive = world.archive().await;
        assert!(archive.growing_window(INSTALLATION).unwrap_err().contains(words));
        let weekly = guardian_backup::postgres::BaseSchedule { times: "0 3 * * * UTC", is_weekly: true };
        assert!(archive.last_window(INSTALLATION) == before && archive.is_base_due(INSTALLATION, weekly, world.now()));
        world.base().await;
    }
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn a_volume_from_a_snapshot_begins_another_history_although_it_has_passed_the_end_of_the_archive() {
    let world = with_shop(1);
    world.base().await;
    world.server.stop("fast");
    shell(&format!("rm -rf /data/snapshot; cp -a {LIVE} /data/snapshot"), "").unwrap();
    world.server.start(LIVE);
    world.server.sql("shop", "delete from orders where id = 1");
    let first = world.log().await.unwrap();
    world.server.stop("fast");
    shell(&format!("rm -r {LIVE}; mv /data/snapshot {LIVE}"), "").unwrap();
    world.server.start(LIVE);
    world.server.sql("shop", "delete from orders where id = 2; select pg_switch_wal(); delete from orders where id = 3");
    let second = world.log().await.unwrap();
    assert!(second.mark.segment > first.mark.segment && second.history != first.history, "{first:?}\n{second:?}");
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn runs_close_no_segment_and_its_moments_restore_after_a_crash_and_a_failover_that_abandons_its_end() {
    let world = with_shop(16);
    world.base().await;
    let mut moments = Vec::new();
    let mut delete_and_store = async |id: u32| {
        world.server.sql("shop", &format!("delete from orders where id = {id}"));
        moments.push((world.now(), world.data()));
        world.log().await.unwrap()
    };
    let first = delete_and_store(1).await;
    world.server.stop("immediate");
    shell(&format!("rm -rf /data/snapshot; cp -a {LIVE} /data/snapshot"), "").unwrap();
    world.server.start(LIVE);
    delete_and_store(2).await;
    world.server.stop("immediate");
    shell(&format!("rm -r {LIVE}; mv /data/snapshot {LIVE}"), "").unwrap();
    world.server.start_as_standby_and_promote();
    let last = delete_and_store(3).await;
    assert_eq!((last.mark.segment, last.mark.lineage.timeline, &last.history), (first.mark.segment, 2, &first.history));
    let tomorrow = world.now() + SignedDuration::from_hours(24);
    archiver::merge(&world.repository, &world.archive().await.merges(INSTALLATION, tomorrow)).await.unwrap();
    for (moment, data) in moments {
        assert_eq!(world.restored(moment).await, data);
    }
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn a_volume_from_a_snapshot_that_has_other_records_in_the_open_segment_is_neither_rescued_nor_continued() {
    let world = with_shop(16);
    world.base().await;
    world.server.stop("fast");
    shell(&format!("rm -rf /data/snapshot; cp -a {LIVE} /data/snapshot"), "").unwrap();
    world.server.start(LIVE);
    world.server.sql("shop", "delete from orders where id = 1");
    let first = world.log().await.unwrap();
    world.server.stop("fast");
    shell(&format!("rm -r {LIVE}; mv /data/snapshot {LIVE}"), "").unwrap();
    world.server.start(LIVE);
    world.server.sql("shop", "delete from orders where id > 1");
    assert!(world.rescue().await.unwrap_err().to_string().contains("a gap or damage"));
    assert_eq!(world.archive().await.with_rescued_logs().latest(""), Ok(first.mark.time));
    world.server.start(LIVE);
    let second = world.log().await.unwrap();
    assert!(second.mark.segment == first.mark.segment && second.history != first.history, "{first:?}\n{second:?}");
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn a_replay_that_the_archive_makes_fail_says_so_and_leaves_the_volume_empty() {
    let world = with_shop(1);
    world
        .repository
        .during_base_backup
        .set(Some(|| fs::write(format!("{LIVE}/pg_logical/replorigin_checkpoint"), "damaged!").unwrap()));
    world.base().await;
    let target = world.target(world.log().await.unwrap().mark.time).await;
    let error = world.replayer(&target).install().await.unwrap_err();
    assert!(Unrestorable::reason_for(&error).is_some() && fs::read_dir(RESTORED).unwrap().count() == 0, "{error}");
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn the_accidents_of_a_period_are_listed_by_name_and_a_restore_stops_before_one_also_during_a_merge() {
    let world = with_shop(1);
    world
        .server
        .sql("shop", "create table notes (id serial primary key, note text); create table carts (id int); create database old");
    world.base().await;
    let (data, since) = (world.data(), world.now());
    let accidents = "begin; delete from orders where id > 900; savepoint a; delete from orders where id > 500; commit;
        begin; delete from orders; rollback; update orders set id = 0 where id < 8; truncate notes; drop table carts; drop database old;
        alter table orders drop id";
    world.server.sql("shop", accidents);
    world.log().await.unwrap();
    let archive = world.archive().await;
    let found =
        transactions::find(&world.repository, (&archive, ""), &(since..=Timestamp::MAX), 9, None).await.unwrap().transactions;
    let line = |one: &Transaction| Vec::from_iter(one.changes.iter().map(ToString::to_string)).join("; ");
    let lines = Vec::from_iter(found.iter().map(|one| line(one).replace("dropped, truncated", "truncated")));
    let expected = [
        "deleted 500 rows of public.orders in shop",
        "updated 7 rows of public.orders in shop",
        "truncated or rewrote public.notes in shop",
        "dropped public.carts in shop",
        "dropped the database old",
        "dropped or altered a column in the database shop",
    ];
    assert_eq!(lines, expected);

    let target = world.target(moment_before(&world.repository, &archive, "", found[0].id).await.unwrap()).await;
    let merges = archive.merges(INSTALLATION, since + SignedDuration::from_hours(48));
    assert!(!merges.is_empty());
    archiver::merge(&world.repository, &merges).await.unwrap();
    world.replayer(&target).restore().await.unwrap();
    assert_eq!(super::data_at("/guardian-restore"), data);
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn the_log_of_a_server_that_cannot_start_restores_its_last_commit_and_does_no_harm_if_that_starts_again() {
    let world = with_shop(1);
    world.base().await;
    world.rescue().await.unwrap();
    for is_promoted in [false, true, false] {
        if is_promoted {
            world.server.start_as_standby_and_promote();
        } else {
            world.server.start(LIVE);
        }
        world.server.sql("shop", "insert into orders select generate_series(1, 90000)");
        let earlier = (world.now(), world.data());
        world
            .server
            .sql("shop", "delete from orders where id = (select min(id) from orders); begin; delete from orders; checkpoint");
        let data = world.data();
        let rescued = world.rescue().await.unwrap().unwrap();
        let archive = world.archive().await.with_rescued_logs();
        assert_eq!(archive.latest(""), Ok(rescued));
        assert_eq!([world.restored(earlier.0).await, world.restored(rescued).await], [earlier.1, data]);
        let found = transactions::find(&world.repository, (&archive, ""), &(earlier.0..=Timestamp::MAX), 9, None).await.unwrap();
        assert_eq!(found.transactions.len(), 1);
        clear(RESTORED);
    }
    world.server.start(LIVE);
    world.server.sql("shop", "delete from orders where id > 50");
    let moment = world.log().await.unwrap().mark.time;
    assert_eq!(world.restored(moment).await, world.data());
}

#[tokio::test]
#[ignore = "it needs PostgreSQL: make histories"]
async fn a_changed_byte_or_a_missing_segment_on_the_volume_is_reported_and_the_log_before_it_restores() {
    for is_missing in [false, true] {
        let world = with_shop(1);
        world.base().await;
        world.server.sql("shop", "delete from orders where id > 5; select pg_switch_wal()");
        let data = world.data();
        let segment = "select pg_walfile_name(pg_current_wal_insert_lsn())";
        let file = format!(
            "{LIVE}/pg_wal/{}",
            world.server.sql("shop", &format!("create table notes as select 'needle'; {segment}")).trim()
        );
        world.server.sql("shop", "insert into orders select generate_series(1, 30000)");
        let mut bytes = fs::read(&file).unwrap();
        let needle = bytes.windows(6).position(|word| word == b"needle").unwrap();
        bytes[needle] = b'X';
        if is_missing { fs::remove_file(file) } else { fs::write(file, bytes) }.unwrap();
        assert!(world.rescue().await.unwrap_err().to_string().contains("a gap or damage"));
        assert_eq!(world.restored(world.archive().await.with_rescued_logs().latest("").unwrap()).await, data);
    }
}
