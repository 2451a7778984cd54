# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# The tests of the reserve and the read-only mode. Each remedy that `status` prints is run until writes return. e2e/twins has random histories.

# with_reserve POD [ARGUMENT...]
with_reserve() {
  on_small_volume "$@"
  run_init "$1"
  prints '^held: 48 MiB$' reserve "$1"
}

# Old and recycled segments can make room once more.
fill_until_braked() {
  sql "$1" -c checkpoint
  reserve "$1" > /dev/null
  for _ in $(seq 12); do
    fill_volume "$1" 8
    [[ $(reserve "$1") != released* ]] || { eventually is_read_only "$1" && return; }
  done
  die "$1 is not read-only on a full volume"
}

accepts_writes() { as_application "$1" 'insert into orders values (0)'; }

writes_return() {
  prints '^held: ' reserve "$1"
  eventually accepts_writes "$1"
  never_prints 'yeS|ofF|600001|read_only|is full' cat "$1.volume"/pg/{postgresql.auto,pg_hba}.conf
}

# make_room POD STATEMENTS runs them in the session that `status` prints.
make_room() { in_pod "$1" sh -c "$(reserve "$1" | grep -oP -- '-- \Kenv [^`]*') -Xq -v ON_ERROR_STOP=1" <<< "$2" > /dev/null; }

# remedy POD RULE prints the command of a finding.
remedy() { inspect "$1" | grep -F "[$2]" | cut -d '`' -f 2; }

stop_server() { in_pod "$1" pg_ctl stop -m "$2" > /dev/null; }
crash_with_wal() {
  fails_with 'No space left|closed the connection' sql "$1" -c "select pg_logical_emit_message(true, 'import', repeat('x', 1000000)) from generate_series(1, 300)"
  eventually has_stopped "$1"
}
hold_wal() { sql "$1" -c checkpoint -c "select pg_create_physical_replication_slot('forgotten', true)" > /dev/null; }
archive() { hook "$1" postgres-commands server.sh tasks.archive "GUARDIAN_STEP=$2" GUARDIAN_TAILS= "${@:3}"; }

takes_a_reserve_only_where_it_fits() {
  with_small_volume roomy 1000
  like_the_official_image roomy
  prints '^none: the hook init' reserve roomy
  prints 'has room for a reserve of 48 MiB' preflight roomy
  run_init roomy
  prints '^none: Patroni or repmgr' reserve roomy REPMGR_NODE_NAME=roomy
  fill_volume roomy 100
  prints '^none: that needs 128 MiB' reserve roomy
  fill_volume roomy 190
  prints '^none: .* the warning at 85 %' reserve roomy
  prints '81 % full, and has no room for a reserve' preflight roomy
  fill_volume roomy 140
  prints '^held: 48 MiB$' reserve roomy
  rm roomy.volume/pg/pg_wal/pgsql_tmp_reserve/first
  fill_volume roomy 152
  prints '^held: 2. MiB$' reserve roomy
  stop_small roomy
}

brakes_on_a_full_volume() {
  with_reserve slow
  sql slow -c "alter database shop rename to \"the shop's\""
  sql slow -d "the shop's" -c "create unlogged table uploads as select repeat('x', 1000) from generate_series(1, 30000)"
  as_application slow 'insert into orders values (-1); select pg_sleep(600)' 2> /dev/null &
  local writer=$!
  eventually answers_true slow "select count(*) = 1 from pg_stat_activity where wait_event = 'PgSleep'"
  fill_until_braked slow
  if wait $writer; then die 'an open transaction has gone on'; fi
  prints '^off$' sql slow -c 'show autovacuum'
  prints "The largest tables of the database \"the shop's\" are \"uploads\"" inspect slow
  fails_with 'its volume was full' hook slow postgres-basic writes.sh writes
  never_prints 'read_only = .yeS' eval 'task slow dump | tr -d "\0"'
  expect_silence 'a dump under the brake'
  sql slow -c "alter system set work_mem = '5MB'"
  make_room slow 'drop table uploads'
  writes_return slow

  sql slow -c 'alter system set default_transaction_read_only = on'
  fill_until_braked slow
  prints '^none: ' reserve slow GUARDIAN_REMOVE_RESERVE=true
  prints "^default_transaction_read_only = 'on'\$" grep read_only slow.volume/pg/postgresql.auto.conf
  test ! -e slow.volume/pg/pg_wal/pgsql_tmp_reserve
  stop_small slow
}

remedies_for_wal_bring_writes_back() {
  with_reserve logged
  hold_wal logged
  switch_segments logged 4
  fill_until_braked logged
  make_room logged "$(remedy logged slot-holds-wal)"
  writes_return logged

  rm logged.volume/filler
  sql logged -c "alter system set wal_keep_size = '160MB'" -c 'select pg_reload_conf()' > /dev/null
  switch_segments logged 5
  fill_until_braked logged
  make_room logged "$(remedy logged volume-contents)"
  writes_return logged
  stop_small logged
}

remedies_for_a_failed_import_bring_writes_back() {
  local rows="select repeat('x', 1000) as body from generate_series(1, 30000)" command
  with_reserve imported -c autovacuum=off
  # In this style, a time is read back 14 hours later.
  sql imported -c "alter role postgres set timezone = 'CST-8'" -c 'alter role postgres set datestyle = SQL'
  sql imported -d shop -c 'create unlogged table uploads (body text)' -c "begin; insert into uploads $rows; rollback"
  fill_until_braked imported
  make_room imported 'vacuum uploads'
  writes_return imported

  rm imported.volume/filler
  sql imported -d shop -c "create table kept as $rows"
  sql imported -d shop -c "begin; create table import as $rows; select pg_sleep(600)" 2> /dev/null &
  eventually answers_true imported "select count(*) = 1 from pg_stat_activity where wait_event = 'PgSleep'"
  never_prints orphaned-file inspect imported
  stop_server imported immediate
  start imported
  fill_until_braked imported
  eventually remedy imported orphaned-file
  command=$(remedy imported orphaned-file)
  in_pod imported sh -c "${command#* -- }"
  writes_return imported
  never_prints orphaned-file inspect imported
  expect_true imported 'select count(*) = 30000 from kept' -d shop
  stop_small imported
}

starts_again_after_two_panics() {
  with_reserve fast
  sql fast -c "create subscription feed connection 'host=/nowhere' publication orders with (connect = false)" -c 'alter subscription feed enable'
  hold_wal fast
  fill_volume fast 50
  crash_with_wal fast
  prints 'reserve is released' run_init fast
  start fast
  is_read_only fast
  expect_true fast 'select count(*) = 1000 from orders'
  sql fast -c "$(remedy fast subscription-writes)"
  eventually sql fast -c "select pg_replication_origin_advance(roname, '0/1') from pg_replication_origin" -c checkpoint

  crash_with_wal fast
  run_init fast > /dev/null
  start fast
  prints '^released: .* refuses connections over TCP' reserve fast
  fails_with 'rejects connection' as_application fast 'select 1'
  prints '^0$' sql fast -c 'show max_logical_replication_workers'
  make_room fast "$(remedy fast slot-holds-wal)"
  writes_return fast
  prints subscriptions-off inspect fast
  stop_small fast
}

serves_readers_after_a_restart_on_a_volume_full_of_logs() {
  with_reserve noisy
  in_pod noisy sh -c 'mkdir /data/pg/log && fallocate -l 60M /data/pg/log/server.log'
  fill_until_braked noisy
  prints '/data/pg/log takes over a tenth.*/data/filler takes' inspect noisy
  local mode
  for mode in immediate fast; do
    stop_server noisy $mode
    fill_volume noisy 0
    run_init noisy > /dev/null
    start noisy
    never_prints 'over TCP|template1' reserve noisy
    as_application noisy 'select 1' > /dev/null
  done
  rm -r noisy.volume/pg/log
  writes_return noisy
  stop_small noisy
}

# Without the guardian, the server would run until its next timed checkpoint.
starts_no_checkpoint_while_a_log_file_takes_each_free_block() {
  local checkpoint='select checkpoint_lsn from pg_control_checkpoint()' before flood
  with_reserve flooded
  switch_segments flooded 4
  accepts_writes flooded
  before=$(sql flooded -c "$checkpoint")
  fill_volume flooded 10
  while :; do printf '%1000000s' '' >> flooded.volume/server.log || true; done 2> /dev/null &
  flood=$!
  for _ in 1 2 3; do reserve flooded > /dev/null; done 2> /dev/null
  kill $flood
  wait $flood || true
  never_prints PANIC cat flooded.log
  prints "^$before\$" sql flooded -c "$checkpoint"
  rm flooded.volume/server.log
  writes_return flooded
  stop_small flooded
}

# A login, TRUNCATE and a checkpoint each need a free block. The slot keeps the guardian from turning the recycled segments into blocks.
leaves_blocks_for_the_remedy_after_a_writer_has_taken_the_last() {
  with_reserve drained
  sql drained -d shop -c "create unlogged table uploads as select repeat('x', 1000) from generate_series(1, 60000)"
  switch_segments drained 4
  hold_wal drained
  for _ in 1 2 3 4 5; do
    fill_volume drained 0
    reserve drained > /dev/null
  done
  make_room drained 'truncate uploads; checkpoint'
  never_prints PANIC cat drained.log
  writes_return drained
  stop_small drained
}

# A subscription that repeats its transaction leaves the volume like this, whatever the reserve has yielded before.
brakes_without_a_free_block() {
  with_reserve starved
  rm starved.volume/pg/pg_wal/pgsql_tmp_reserve/first
  truncate --size 8M starved.volume/pg/pg_wal/pgsql_tmp_reserve/second
  fill_volume starved 0
  prints '^released: ' reserve starved 2> /dev/null
  eventually grep -q 'parameter "default_transaction_read_only" changed' starved.log
  rm starved.volume/filler
  writes_return starved
  stop_small starved
}

# The recycled segments leave room for WAL, so only the blocks are short.
gives_the_last_blocks_to_the_owner_and_not_to_a_subscription() {
  with_reserve eaten
  sql eaten -c "create subscription feed connection 'host=/nowhere' publication orders with (connect = false)" 2> /dev/null
  switch_segments eaten 4
  sql eaten -c "select pg_replication_origin_advance(roname, '0/1') from pg_replication_origin" -c checkpoint > /dev/null
  stop_server eaten immediate
  rm eaten.volume/pg/pg_wal/pgsql_tmp_reserve/first
  fill_volume eaten 0
  run_init eaten > /dev/null
  start eaten
  prints '^0$' sql eaten -c 'show max_logical_replication_workers'
  as_application eaten 'select 1' > /dev/null
  rm eaten.volume/filler
  writes_return eaten
  prints subscriptions-off inspect eaten
  stop_small eaten
}

pauses_a_subscription_under_the_brake() {
  with_reserve feeder -c wal_level=logical
  with_reserve fed
  sql feeder -c 'create table news (n int)' -c 'create publication news for table news'
  sql fed -c 'create table news (n int)' \
    -c "create subscription news connection 'host=127.0.0.1 port=${port_of[feeder]} user=postgres password=old-secret' publication news with (copy_data = false)"
  sql feeder -c 'insert into news values (1)'
  eventually answers_true fed 'select count(*) = 1 from news'
  fill_until_braked fed
  reserve fed > /dev/null
  eventually answers_true fed 'select pid is null from pg_stat_subscription'
  sql feeder -c 'insert into news values (2)'
  rm fed.volume/filler
  expect_true fed 'select count(*) = 1 from news'
  writes_return fed
  eventually answers_true fed 'select count(*) = 2 from news'
  stop_small fed
  stop_small feeder
}

brake_ends_with_its_cause() {
  with_reserve ended
  fill_until_braked ended
  sql ended -c "alter system set work_mem = '5MB'"
  stop_server ended fast
  local copy
  for copy in by-hand restored promoted; do
    with_volume $copy
    prepare $copy old-secret
    cp -a ended.volume/pg $copy.volume
    rm -r $copy.volume/pg/pg_wal/pgsql_tmp_reserve
  done

  start by-hand
  prints '^stateful-guardian has .* delete this line' sql by-hand -c 'show stateful_guardian.read_only'
  in_pod by-hand sh -ec "$(sed -n '/^```sh$/,/^```$/ { /```/!p }' "$here/../../docs/running-out.md")"
  in_pod promoted touch /data/pg/standby.signal
  start promoted
  reserve promoted > /dev/null
  sql promoted -c 'select pg_promote()' > /dev/null
  rm ended.volume/filler
  for copy in ended restored; do run_init $copy && start $copy; done
  for copy in by-hand promoted restored ended; do
    eventually accepts_writes $copy
    prints '^on$' sql $copy -c 'show autovacuum'
    stop_pod $copy
  done
  umount --lazy ended.volume
}

# With either kind of error, the server applies nothing of a reload.
brake_ends_after_an_error_in_the_settings() {
  local mistake settings=typo.volume/pg/postgresql.conf
  with_reserve typo
  for mistake in 'log_min_duraton_statement = 500' "work_mem = '5MB"; do
    fill_until_braked typo
    echo "$mistake" >> $settings
    rm typo.volume/filler
    prints "^released: .* error in line $(wc -l < $settings) of /data/pg/postgresql.conf" reserve typo
    prints '^released: .* error' reserve typo GUARDIAN_REMOVE_RESERVE=true
    sed -i '$d' $settings
    writes_return typo
  done
  stop_small typo
}

names_a_failing_archive_at_once_under_the_brake() {
  with_reserve unarchived -c archive_mode=on
  sql unarchived -c "alter system set archive_command = 'false'" -c 'select pg_reload_conf()' > /dev/null
  switch_segments unarchived 4
  eventually answers_true unarchived 'select failed_count > 0 from pg_stat_archiver'
  never_prints archive-fails inspect unarchived
  fill_until_braked unarchived
  prints archive-fails inspect unarchived
  sql unarchived -c "alter system set archive_command = 'true'"
  sql unarchived -c "$(remedy unarchived archive-fails)" > /dev/null
  eventually answers_true unarchived "select count(*) = 0 from pg_ls_archive_statusdir() where name like '%.ready'"
  writes_return unarchived
  stop_small unarchived
}

takes_over_a_released_brake() {
  on_small_volume stuck
  hook stuck postgres-basic@4 check-data.sh init
  prints '^held: 64 MiB' hook stuck postgres-basic@4 reserve.sh reserve
  switch_segments stuck 6
  sql stuck -c checkpoint
  fill_volume stuck 4
  prints '^released: ' hook stuck postgres-basic@4 reserve.sh reserve
  writes_return stuck
  prints old-init inspect stuck
  run_init stuck
  never_prints old-init inspect stuck
  stop_small stuck
}

keeps() { eventually answers_true "$1" "select current_setting('wal_keep_size') = '$2'"; }

gives_up_only_its_own_wal_and_not_for_a_temporary_file() {
  with_reserve kept
  sql kept -c "alter system set wal_keep_size = '32MB'"
  archive kept keep GUARDIAN_MEGABYTES=161 > /dev/null
  prints 'owners 32' archive kept describe
  hold_wal kept
  switch_segments kept 6
  sql kept -c checkpoint
  fill_volume kept 50
  sql kept -c "with r as materialized (select repeat(md5(n::text), 32) from generate_series(1, 45000) n) select count(*), pg_sleep(600) from r" 2> /dev/null &
  eventually answers_true kept "select count(*) = 1 from pg_stat_activity where wait_event = 'PgSleep'"
  writes_return kept
  keeps kept 161MB
  sql kept -c "select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'" > /dev/null
  eventually answers_true kept 'select count(*) = 0 from pg_ls_tmpdir()'
  fill_until_braked kept
  keeps kept 161MB
  make_room kept "$(remedy kept slot-holds-wal)"
  writes_return kept
  keeps kept 33MB
  prints wal-not-kept inspect kept
  archive kept keep GUARDIAN_MEGABYTES= > /dev/null
  keeps kept 32MB
  never_prints wal-not-kept inspect kept
  stop_small kept
}

deletes_only_its_own_wal_for_a_recovery() {
  with_reserve used
  sql used -c "alter system set wal_keep_size = '64MB'"
  archive used keep GUARDIAN_MEGABYTES=161 > /dev/null
  switch_segments used 6
  reserve used > /dev/null
  stop_server used fast
  rm used.volume/pg/pg_wal/pgsql_tmp_reserve/{first,second}
  fill_volume used 0
  prints 'is deleted' run_init used
  fill_volume used 0
  never_prints 'is deleted' run_init used
  prints '^5$' eval 'compgen -G "used.volume/pg/pg_wal/0*" | wc -l'
  stop_small used
}

archives_under_the_brake_without_beginning_a_segment() {
  local marks=''
  with_reserve archived
  hold_wal archived
  fill_until_braked archived
  fails_with 'no room for the three segments' archive archived copy_base
  for _ in 1 2 3 4; do marks+=$(archive archived mark | grep '^tail ')$'\n'; done
  prints '^4$' eval 'sort -u <<< "$marks" | grep -c tail'
  prints '^1$' eval 'cut -d : -f 1 <<< "$marks" | uniq | grep -c tail'
  # The server begins the next segment only for a further record, so a mark follows each closing, as it does in a run.
  for _ in 1 2; do
    archive archived close_segment > /dev/null
    archive archived mark > /dev/null
  done
  fails_with 'no room for the next segment' archive archived close_segment
  is_read_only archived

  # No check has ended the brake yet.
  fill_volume archived 70
  archive archived mark > /dev/null
  in_pod archived GUARDIAN_STEP=copy_base sh -c "$(script_of postgres-commands server.sh)" > base
  grep -qa guardian-facts base
  archive archived mark > /dev/null
  never_prints PANIC cat archived.log
  stop_small archived
}
