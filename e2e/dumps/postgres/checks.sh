# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# The tests for each version of PostgreSQL.
# shellcheck source=server.sh
. "$here/postgres/server.sh"
# shellcheck source=hooks.sh
. "$here/postgres/hooks.sh"

install() {
  initialize "$@"
  sql "$1" -v "password=$2" < "$here/postgres/installation.sql"
}

fill() { sql "$1" < "$here/postgres/features.sql" > /dev/null; }
reads_as() { in_pod "$1" "PGPASSWORD=$3" psql -Xw -h /tmp -p "${port_of[$1]}" -U "$2" -c 'table orders limit 1' shop > /dev/null; }
expect_shop() { diff <(content_of original shop) <(content_of "$1" shop); }

keeps_new_passwords() {
  reads_as restored app new-secret
  reads_as restored "report's reader" reads
}

describes_itself() {
  task original dump > /dev/null
  expect_silence 'a good dump'
  objects_of original > objects
  objects_of restored | diff - objects
  task original inventory > described
  grep -qx "identity.$(sql original -c 'select system_identifier from pg_control_system()')" described
  awk -F '\t' '$1 == "database" && $2 == "shop" && $3 > 2000000 { found = 1 } END { exit !found }' described
  grep -qx 'object.latin.table.public."größen"' described
  sql restored -d shop -c 'revoke select on orders from readers' -c 'drop index sales.items_data_idx' -c 'alter database postgres reset timezone'
  [ "$(objects_of restored | comm -13 - objects | cut -f 3 | xargs)" = 'setting grant index' ] || die "the inventory does not show what is missing"
}

# A server that is process 1 takes the failure of an adopted process for a crash. The stand-in for sed delays the first of two concurrent
# sessions before it connects, as a busy node does, and notes whether it has lost an ancestor meanwhile.
leaves_no_process_behind_if_one_is_slow() {
  mkdir -p image/slow
  cat > image/slow/sed << 'SCRIPT'
#!/bin/sh
if [ "$1" = 's/../%&/g' ] && mkdir /tmp/slow 2> /dev/null; then
  sleep 0.2
  ancestor=$$
  while [ $ancestor -gt 1 ]; do read -r _ _ _ ancestor _ < /proc/$ancestor/stat; done
  [ $ancestor = 0 ] || touch /tmp/adopted
  rmdir /tmp/slow
fi
exec /bin/sed "$@"
SCRIPT
  chmod 755 image/slow/sed
  initialize busy new-secret
  task busy dump > small
  task_with "PATH=/slow:$programs:/bin"$'\nGUARDIAN_REPLACE=true' busy load < small
  eventually in_pod busy test ! -e /tmp/slow
  in_pod busy test ! -e /tmp/adopted || die 'the load has left a process behind'
  stop_pod busy
}

# The application is a superuser, connects again at once, and runs its migrations. The hooks keep asking the database postgres.
replaces_while_in_use() {
  local database clients=()
  sql restored -c 'create database later is_template true' -c "insert into notes values ('later')" -c 'alter role app set timezone = utc'
  touch in-use
  for database in shop postgres; do
    while [ -e in-use ]; do
      sql restored -d $database -c 'create table if not exists public.notes (t text)' -c "select pg_sleep(0.5)" > /dev/null 2>&1 || sleep 0.1
    done &
    clients+=($!)
  done
  replacing restored load < saved
  rm in-use
  wait "${clients[@]}"
  sql restored -d shop -c 'drop table if exists notes'
  content restored | diff - expected
  if grep 'database "postgres" does not exist' -A 1 restored.log | grep -vE 'does not exist|just been dropped or renamed|^--'; then
    die "the database postgres was missing for a while"
  fi
}

# expect_refusal PATTERN [RUNNER] expects that a load into the pod `target` fails before it begins.
expect_refusal() {
  fails_with "$1.*Nothing was changed" "${2:-task}" target load < saved
  if grep 'has begun' task.stderr; then die "the load has begun before it refused"; fi
}

refuses_what_is_not_empty() {
  install target new-secret
  sql target -d shop -c "select lo_from_bytea(7, 'x')" > /dev/null
  expect_refusal 'large object 7 in the database "shop"'
  sql target -d shop -c 'select lo_unlink(7)' > /dev/null
  sql target -d template1 -c 'create materialized view filled as select 1'
  expect_refusal 'materialized view public.filled in the database "template1"'
  sql target -d template1 -c 'drop materialized view filled' -c 'create table own (n int)' -c 'alter extension hstore add table own' -c 'insert into own values (1)'
  expect_refusal 'table public.own of the extension hstore' replacing
  sql target -d template1 -c 'delete from own' -c 'alter database shop allow_connections false'
  expect_refusal 'unknown.*"shop" has ALLOW_CONNECTIONS false'
  expect_refusal 'unknown.*"shop" has ALLOW_CONNECTIONS false' replacing
  fails_with '"shop" cannot be read' task target dump
  sql target -c 'alter database shop allow_connections true' -c "begin; insert into notes values ('x'); prepare transaction 'order 1'"
  expect_refusal 'unknown.*prepared transaction "order 1"' replacing
  sql target -c "rollback prepared 'order 1'" -c "create subscription feed connection 'host=/nowhere' publication changes with (connect = false, slot_name = none)"
  expect_refusal 'subscription "feed"' replacing
  sql target -c 'drop subscription feed'
  fails_with 'older version.*Nothing was changed' task target load < <(sed -E 's/^(-- [0-9a-f]{32} version) .*/\1 990000/' saved)
  fails_with 'extension absent.*Nothing was changed' task target load < <(sed -E 's/^(-- [0-9a-f]{32} extension .*) hstore/\1 absent/' saved)
}

# without_sections PATTERN prints the dump without the databases whose IDs match, but with its list of them and its end mark.
without_sections() { sed -E "/^-- [0-9a-f]{32} begin $1\$/,/^-- [0-9a-f]{32} end\$/d" saved; }

refuses_a_dump_that_lacks_a_database() {
  initialize deceived new-secret
  sql deceived -c 'create table kept as select 1'
  fails_with 'has no database.*Nothing was changed' replacing deceived load < <(without_sections '.*')
  expect_true deceived 'select exists (table kept)'
  fails_with 'lacks the database "shop"' replacing deceived load < <(without_sections 73686f70)
  fails_with 'is incomplete' task deceived verify
  stop_pod deceived
}

# The entry point of the official image starts the server like this for its init scripts.
declines_in_a_temporary_server() {
  local settings=(-c listen_addresses=)
  initialize temporary new-secret
  declines temporary
  expect_message 'temporary server'
  stop_pod temporary
}

is_waiting_for_lock() { answers_true target "select count(*) > 0 from pg_locks where not granted"; }

# The lock holds the load between its check and its first change, and the row is committed then.
keeps_a_late_write() {
  content target | grep -v 'public.orders' > before
  {
    echo "begin; insert into orders (item) values ('late'); lock pg_database in share mode;"
    eventually is_waiting_for_lock
    echo 'commit;'
  } | sql target -d shop &
  eventually answers_true target "select count(*) > 0 from pg_locks where relation = 'pg_database'::regclass and mode = 'ShareLock'"
  fails_with 'already has data \(table public.orders in the database "shop"\). Nothing was changed' task target load < saved
  wait $!
  task target verify | grep -q '^1 rows'
  content target | grep -v 'public.orders' | diff <(grep -v orders_id_seq before) <(grep -v orders_id_seq)
}

restores_one_database() {
  fails_with 'has no database "shop. or true --".*Nothing was changed' task_with "GUARDIAN_DATABASE=shop' or true --" target load < saved
  fails_with 'already has data' task_with GUARDIAN_DATABASE=shop target load < saved
  sql target -c "insert into notes values ('stays')"
  content_of target postgres > before
  task_with $'GUARDIAN_DATABASE=shop\nGUARDIAN_REPLACE=true' target load < saved
  expect_shop target
  reads_as target "report's reader" reads
  expect_true target "select to_regrole('outsider') is null and not exists (select from pg_db_role_setting) and rolvaliduntil is null from pg_roles where rolname = 'app'"
  expect_true target "select array_agg(datname::text order by datname) = '{postgres,shop,template0,template1,template_maps}' from pg_database"
  task_with "GUARDIAN_DATABASE=it's = \"odd\" \\ größer" target load < saved
  expect_true target "select datdba = 'outsider'::regrole from pg_database where datname like 'it''s%'"
  content_of target postgres | diff - before
}

leaves_a_usable_server_after_a_failure() {
  fails_with 'not loaded completely: psql has stopped in the database "shop" at COPY public.absent \(relation "public.absent" does not exist' \
    replacing target load < <(sed 's/^COPY "public"."orders" /COPY public.absent /' saved)
  # A new pod lacks this file.
  in_pod target rm /guardian/load-is-incomplete
  fails_with 'is incomplete' task target dump
  replacing target dump > /dev/null
  sql target -d shop -c 'create table usable ()' -c 'create database possible' -c 'drop database possible'
}

kill_load() {
  in_pod target sh -c 'for process in /proc/[0-9]*; do
    if grep -qs GUARDIAN_HOOK=tasks.load $process/environ; then kill -KILL ${process#/proc/}; fi
  done' || true
}

# The input pauses within the rows of a table.
recovers_from_a_killed_load() {
  {
    sed '/^5000\t/q' saved
    eventually answers_true target "select count(*) > 0 from pg_stat_activity where query like 'COPY %orders%'"
    fails_with 'has not finished restoring' sql target -d shop -c 'create table migrations ()'
    kill_load
    touch killed
  } | task target load 2> /dev/null || true
  [ -e killed ] || die "the load was not interrupted"
  replacing target dump > /dev/null
  task target load < saved
  content target | diff - expected
  stop_pod target
}

loads_with_another_superuser() {
  local superuser=admin
  initialize renamed new-secret
  task renamed load < saved
  objects_of renamed | comm -13 - objects | diff - /dev/null
  reads_as renamed "report's reader" reads
  stop_pod renamed
}

works_with_the_released_script() {
  # That script cannot cope with these settings and this table, and loses the owners of extensions.
  sql original -c 'alter database latin reset all'
  sql original -d shop -c 'drop foreign table far' -c 'drop extension btree_gist cascade'
  released original dump > old
  install upgraded new-secret
  sql upgraded -c "alter database postgres set work_mem = '6MB'"
  task_with GUARDIAN_DATABASE=shop upgraded load < old
  expect_shop upgraded
  expect_true upgraded "select not exists (table notes) and not exists (select from pg_database where datname = 'latin')"
  replacing upgraded load < old
  for database in shop postgres template1 latin; do diff <(content_of original $database) <(content_of upgraded $database); done
  expect_true upgraded "select current_setting('work_mem') = '6MB'"
  reads_as upgraded app new-secret
  stop_pod upgraded

  initialize downgraded new-secret
  task original dump > new
  released downgraded load < new
  diff <(content original) <(content downgraded)
  stop_pod downgraded
}

names_what_it_leaves_out() {
  in_pod restored mkdir /data/fast
  sql restored > /dev/null <<'SQL'
create tablespace fast location '/data/fast';
create table placed tablespace fast as select 1 as n;
create subscription feed connection 'host=/nowhere password=old-secret' publication changes with (connect = false);
select pg_create_logical_replication_slot('reader', 'pgoutput');
alter system set work_mem = '7MB';
create database "two
lines";
\c template1
create table own (n int);
alter extension hstore add table own;
insert into own values (1);
create index on own (n);
begin; insert into inherited values (2); prepare transaction 'order 2';
SQL
  eventually answers_true restored "select prepared < now() - interval '1 s' from pg_prepared_xacts"
  task restored dump > incomplete
  for omission in 'tablespace "fast"' 'subscription "feed"' 'slot "reader"' 'setting work_mem' 'transaction "order 2"' 'rows .* "public.own"' 'index public.own_n_idx' \
    'table "public.own" .* has added it to hstore'; do
    expect_message "^Warning: The dump lacks .*$omission"
  done
  [ "$(wc -l < task.stderr)" = 8 ] || die "the dump has said more: $(cat task.stderr)"
  objects_of restored > named
  initialize plain new-secret
  task plain load < incomplete
  objects_of plain | diff - named
  stop_pod plain
}

# The primary removes rows while the standby's dump waits for its reader.
vacuum_while_reading() {
  sed '/^COPY "public"."orders"/q' > /dev/null
  eventually answers_true original 'select backend_xmin is not null from pg_stat_replication'
  sql original -d shop -c 'delete from orders where id between 2 and 10000' -c 'vacuum (truncate off) orders' -c 'create table later ()'
  eventually sql standby -d shop -c 'table later'
  cat > /dev/null
}

# PostgreSQL cannot cancel a query that is blocked while it writes to its client. The replay then waits for the lock until the reader continues.
truncate_while_reading() {
  sed '/^COPY "public"."orders"/q' > /dev/null
  sql original -d shop -c 'truncate later' -c 'create table latest ()'
  eventually answers_true standby "select to_regclass('latest') is not null or exists (select from pg_locks where not granted)" -d shop
  cat > /dev/null
}

dump_during() { task standby dump | "$1"; }

signal_receiver() { in_pod standby sh -c "kill -$1 $(sql standby -c 'select pid from pg_stat_wal_receiver')"; }

# declines_after COMMAND... stalls the standby, and commits in the primary.
declines_after() {
  "$@" > /dev/null
  sql original -c 'create table recent (); drop table recent'
  declines standby
  expect_message 'is behind its primary'
}

dumps_in_a_standby() {
  prepare standby old-secret
  in_pod standby PGPASSWORD=old-secret pg_basebackup -h 127.0.0.1 -p "${port_of[original]}" -D /data/pg -R -c fast
  start standby -c max_standby_streaming_delay=0 -c wal_receiver_status_interval=1
  eventually task standby dump
  expect_silence 'a good dump in a standby'
  declines_after sql standby -c 'select pg_wal_replay_pause()'
  sql standby -c 'select pg_wal_replay_resume()' > /dev/null
  declines_after signal_receiver STOP
  signal_receiver CONT
  diff <(objects_of original) <(objects_of standby)
  dump_during vacuum_while_reading
  fails_with '"shop" cannot be dumped: .*(conflict with recovery|closed the connection)' dump_during truncate_while_reading
  eventually answers_true standby "select current_setting('hot_standby_feedback') = 'off'"
  task standby verify > /dev/null
  fails_with 'is a standby' task standby load < saved
  sql original -c 'create unlogged table cache as select 1'
  eventually declines standby
  expect_message 'unlogged relation "public.cache"'
  task standby inventory > /dev/null
  stop_pod original
  eventually answers_true standby "select not exists (select from pg_stat_wal_receiver where status = 'streaming')"
  declines standby
  expect_message 'streams from no primary'
  task_with GUARDIAN_AS_IT_IS=true standby dump > requested
  grep -q '^COPY "public"."orders"' requested
}

finds_zeroed_pages_and_takes_no_deletion_for_them() {
  local file
  sql restored -d shop -c 'create table "lost rows" (id int primary key, note text) with (autovacuum_enabled = off)' \
    -c 'insert into "lost rows" select n, md5(n::text) from generate_series(1, 60000) n' -c 'vacuum analyze "lost rows"' \
    -c 'delete from "lost rows" where id > 40000'
  task restored dump > /dev/null
  file=$(sql restored -d shop -c "select pg_relation_filepath('\"lost rows\"')")
  in_pod restored pg_ctl stop > /dev/null
  in_pod restored dd if=/dev/zero "of=/data/pg/$file" bs=8k seek=100 count=100 conv=notrunc 2> /dev/null
  start restored
  fails_with 'has 28000 of the 40000 rows .*lost rows.*damaged' task restored dump
  task_with GUARDIAN_AS_IT_IS=true restored dump > /dev/null
  expect_message 'Warning: .*28000 of the 40000'
  sql restored -d shop -c 'drop table "lost rows"'
}

alter_during_dump() {
  task_with DUMP_MAY_BLOCK=1 restored dump |
    { grep -aqm 1 '^COPY .*blocked' && sql restored -d shop -c "set lock_timeout = '1 min'" -c 'alter table blocked add extra int' && cat > /dev/null; }
}

ends_a_dump_that_blocks_the_application() {
  sql restored -d shop -c "create table blocked as select repeat(md5(n::text), 30) as note from generate_series(1, 5000) n"
  fails_with 'alter table has waited 1 s for its lock on the table .*blocked.*DUMP_MAY_BLOCK' alter_during_dump
  sql restored -d shop -c 'select count(extra) from blocked' -c 'drop table blocked' > /dev/null
}

# The transaction commits as soon as pg_dump waits for its lock, which is after the dump's snapshot.
dumps_a_table_that_is_reloaded_as_the_dump_begins() {
  local reloading
  sql restored -d shop -c "create table reloaded as select 'before the reload' as note"
  sql restored -d shop -c begin -c 'truncate reloaded' -c "insert into reloaded values ('after the reload')" -c "do \$\$ begin
    for i in 1..1200 loop
      perform pg_stat_clear_snapshot(), pg_sleep(0.1);
      exit when exists (select from pg_stat_activity where wait_event_type = 'Lock' and query like 'LOCK TABLE%');
    end loop; end \$\$" -c commit &
  reloading=$!
  eventually eval "sql restored -d shop -c \"select 1 from pg_stat_activity where wait_event = 'PgSleep'\" | grep -q 1"
  task restored dump > reloaded
  wait "$reloading"
  grep -aqx 'after the reload' reloaded || die 'the dump lacks the row of the table that was reloaded'
  sql restored -d shop -c 'drop table reloaded'
}

finds_damage() {
  local file
  file=$(sql restored -d shop -c "select pg_relation_filepath('orders')")
  in_pod restored pg_ctl stop > /dev/null
  in_pod restored sh -c "yes | dd of=/data/pg/$file bs=1024 seek=80 count=8 conv=notrunc" 2> /dev/null
  start restored
  fails_with 'is damaged.*"shop"' task restored verify
  fails_with '"shop" cannot be dumped.*invalid page' task restored dump
  if answers_true restored "select current_setting('data_checksums')::bool"; then
    eventually prints checksum-failed hook restored postgres-basic inspect.sh inspect
  fi
}

# shellcheck source=migration.sh
. "$here/postgres/migration.sh"
# shellcheck source=parallel.sh
. "$here/postgres/parallel.sh"

more_checks() {
  run_checks keeps_new_passwords describes_itself replaces_while_in_use refuses_what_is_not_empty keeps_a_late_write restores_one_database \
    leaves_no_process_behind_if_one_is_slow \
    leaves_a_usable_server_after_a_failure recovers_from_a_killed_load loads_with_another_superuser works_with_the_released_script \
    names_what_it_leaves_out dumps_in_a_standby finds_zeroed_pages_and_takes_no_deletion_for_them ends_a_dump_that_blocks_the_application \
    dumps_a_table_that_is_reloaded_as_the_dump_begins finds_damage \
    tells_each_change_by_its_digest describes_its_server quotes_every_name loads_with_an_older_psql keeps_the_data_if_another_version_fails \
    shares_tables_among_sessions refuses_a_dump_that_lacks_a_database declines_in_a_temporary_server
}
