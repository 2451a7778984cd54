# shellcheck shell=bash
# The load of a migration, which copies tables in several sessions. With the grep of BusyBox, it has to use only one.

# load_from_file SED_SCRIPT dumps the pod `sharing`, and loads that as a migration does.
load_from_file() {
  task sharing dump | LC_ALL=C sed "$1" > image/dump
  task_with $'GUARDIAN_DUMP_FILE=/dump\nGUARDIAN_MIGRATION=true\nGUARDIAN_REPLACE=true' sharing load < image/dump
}

# reloads_in COMPARISON expects equal data after a load, and compares the number of sessions that have copied rows.
reloads_in() {
  digests sharing > before
  load_from_file ''
  digests sharing | diff before -
  expect_true sharing "select count(distinct session) $1 from (table t1 union all table t4) copied"
  expect_true sharing "select count(distinct tablename) = 4 from pg_stats where tablename ~ '^t[1-4]$'"
}

# The stand-in for dd fails at each part of the dump that has the table t4.
# shellcheck disable=SC2016,SC2154 # The stand-in expands its arguments, and the file of the database sets `programs`.
notices_an_unread_share() {
  mkdir -p image/faulty
  printf '%s\n' '#!/bin/sh' '! /bin/dd "$@" | grep -aq "^COPY .public...t4" && exec /bin/dd "$@"' > image/faulty/dd
  chmod 755 image/faulty/dd
  local task_variables=("PATH=/faulty:$programs:/bin")
  fails_with 'a session has ended before its last table' load_from_file ''
  # shellcheck disable=SC2034 # `task` reads it.
  task_variables=()
  replacing sharing load < image/dump
}

# The stand-in for stat reports a dump of 2 GB. That for sleep notes each pause between two checkpoints, and whether it was adopted.
# shellcheck disable=SC2016,SC2034 # The stand-in expands its variables, and `task` reads the array.
leaves_no_process_behind() {
  mkdir -p image/large
  printf '%s\n' '#!/bin/sh' 'echo 2000000000' > image/large/stat
  printf '%s\n' '#!/bin/sh' '/bin/sleep "$1"' '[ "$1" != 1 ] || grep ^PPid /proc/$$/status >> /tmp/parents' > image/large/sleep
  chmod 755 image/large/*
  local task_variables=("PATH=/large:$programs:/bin")
  load_from_file ''
  in_pod sharing awk '$2 == 1 { exit 1 }' /tmp/parents || die 'the load has made no checkpoints, or has left a process behind'
}

shares_tables_among_sessions() {
  initialize sharing new-secret
  sql sharing -c "create database latin template template0 encoding 'LATIN1' locale 'C'"
  local database several='> 1'
  in_pod sharing grep -qb . /etc/hosts 2> /dev/null && (($(nproc) > 1)) || several='= 1'
  for database in postgres latin; do sql sharing -d $database <<'SQL'; done
create function session() returns int immutable language internal as 'pg_backend_pid';
select format('create table t%s (n int primary key, note text, session int generated always as (session()) stored)', t),
  format('insert into t%s select n, repeat(md5(n::text), 50) || chr(228) || %L from generate_series(1, 3000) n', t, E'\n\\.\n')
  from generate_series(1, 4) t \gexec
create table empty ();
alter table t1 add foreign key (n) references t4;
SQL
  reloads_in "$several"

  # Text that looks like the border between two tables stays text.
  sql sharing <<'SQL'
select format('comment on table t1 is %L', E'\n\\.\n\nCOPY "public"."t4" ("n") FROM stdin;\n0') \gexec
SQL
  reloads_in '= 1'
  expect_true sharing "select obj_description('t1'::regclass) like E'%stdin;\n0'"

  sql sharing -c 'comment on table t1 is null' \
    -c "create function is_filled() returns bool language plpgsql as 'begin return exists (table public.t2); end'" \
    -c 'alter table t3 add check (is_filled())'
  reloads_in '= 1'

  sql sharing -c 'drop function is_filled cascade'
  if [ "$several" != '= 1' ]; then notices_an_unread_share; leaves_no_process_behind; fi
  fails_with 'at COPY "public"."t4" \(invalid input' load_from_file '/^COPY "public"."t4"/{n;s/^/x/}'
  rm image/dump
  stop_pod sharing
}
