# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# The tests of the warnings about what runs out. Each remedy that a warning names is run.

reserve() { hook "$1" postgres-basic reserve.sh reserve "${@:2}"; }
run_init() { hook "$1" postgres-basic check-data.sh init; }
as_application() { as_superuser "$1" psql -XAtqw -v ON_ERROR_STOP=1 -h 127.0.0.1 -d postgres -c "$2"; }
is_read_only() { [ "$(as_application "$1" 'show transaction_read_only')" = on ]; }
has_stopped() { ! in_pod "$1" sh -c 'grep -qsx postgres /proc/[0-9]*/comm'; }

# on_small_volume POD [ARGUMENT...]
on_small_volume() {
  with_small_volume "$1" 300
  like_the_official_image "$@" -c log_statement=none
  sql "$1" -c 'create table orders as select generate_series(1, 1000) id'
}

switch_segments() { for _ in $(seq "$2"); do sql "$1" -c 'insert into orders values (0)' -c 'select pg_switch_wal()' > /dev/null; done; }

names_what_holds_the_log() {
  on_small_volume held -c archive_mode=on
  sql held -c "select pg_create_physical_replication_slot('old_reporting', true)" > /dev/null
  switch_segments held 2
  never_prints warning later inspect held
  start_monitor held postgres-basic
  prints '^monitor: state' ask_monitor inspect
  switch_segments held 4
  is_left_to_script inspect
  prints 'inactive replication slot old_reporting .* needs a new base backup' inspect held
  prints archive-fails later inspect held
  # A new pod has no timers. It must not say that the problem has ended.
  in_pod held rm /guardian/shortages
  prints 'partial: ' inspect held
  in_pod held rm /guardian/shortages
  sql held -c "select pg_drop_replication_slot('old_reporting')" -c "alter system set archive_command = 'false'" -c 'select pg_reload_conf()' > /dev/null
  switch_segments held 1
  eventually answers_true held 'select failed_count > 0 from pg_stat_archiver'
  never_prints warning inspect held
  prints archive-fails later inspect held
  sql held -c "alter system set archive_command = 'true'" -c 'select pg_reload_conf()' > /dev/null
  switch_segments held 1
  eventually answers_true held 'select last_archived_time > last_failed_time from pg_stat_archiver'
  never_prints warning later inspect held
  stop_small held
}

# open_sessions POD NUMBER TOTAL
open_sessions() {
  for _ in $(seq "$2"); do sql "$1" -U "the shop's" -c 'select pg_sleep(600)' 2> /dev/null & done
  eventually answers_true "$1" "select count(*) = $3 from pg_stat_activity where wait_event = 'PgSleep'"
}

warns_of_connections() {
  like_the_official_image crowded -c max_connections=13
  open_sessions crowded 8 8
  never_prints warning later inspect crowded
  open_sessions crowded 1 9
  never_prints warning inspect crowded
  prints "of the 10 connections .* \"the shop's\"" later inspect crowded
  sql crowded -c "select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'" > /dev/null
  never_prints warning later inspect crowded
  for _ in $(seq 13); do sql crowded -c 'select pg_sleep(600)' 2> /dev/null & done
  eventually in_pod crowded sh -c '[ "$(grep -l "postgres .* SELEC[T]" /proc/[0-9]*/cmdline | wc -l)" = 13 ]'
  prints 'also for the hooks' later inspect crowded
  stop_pod crowded
}

# A billion transactions would take hours, so the catalog is changed.
warns_of_a_wraparound() {
  like_the_official_image aged -c autovacuum=off
  local set_age="update pg_database set datfrozenxid = (4294967296 - :age)::text::xid where datname = 'shop'"
  sql aged -v age=900000000 <<< "$set_age"
  never_prints warning inspect aged
  sql aged -v age=1200000000 <<< "$set_age"
  prints '"shop" has used more than half of its transaction IDs' inspect aged
  sql aged -d shop -c 'vacuum freeze'
  never_prints warning inspect aged
  stop_pod aged
}

is_reported_behind() { impatiently postgres-basic "s/'5 min'/'0 min'/" "$1" | grep replica-behind; }

warns_of_a_stale_standby() {
  on_small_volume upstream
  run_init upstream
  prints '^held: ' reserve upstream
  with_volume stale
  prepare stale old-secret
  in_pod stale PGPASSWORD=old-secret pg_basebackup -h 127.0.0.1 -p "${port_of[upstream]}" -D /data/pg -R -c fast
  test ! -e stale.volume/pg/pg_wal/pgsql_tmp_reserve
  start stale
  run_init stale
  prints '^none: .* (shared disk|its node)' reserve stale
  sql upstream -c 'insert into orders values (0)'
  eventually answers_true stale 'select count(*) = 1001 from orders'
  never_prints replica- later inspect stale
  sql stale -c 'select pg_wal_replay_pause()' > /dev/null
  sql upstream -c 'insert into orders values (0)'
  eventually is_reported_behind stale
  never_prints replica- later inspect stale
  sql stale -c 'select pg_wal_replay_resume()' > /dev/null
  eventually eval '! is_reported_behind stale'
  stop_small upstream
  eventually answers_true stale "select not exists (select from pg_stat_wal_receiver where status = 'streaming')"
  never_prints replica- inspect stale
  prints replica-disconnected later inspect stale
  stop_pod stale
}
