#!/bin/sh
# The steps of point-in-time recovery in a running server. GUARDIAN_STEP names the step.
# Every file is read through SQL, so that no replication connection is needed, and no program besides psql.
set -eu
. ../../postgres-basic/scripts/client.sh

. ../../postgres-basic/scripts/room.sh

. ../../postgres-basic/scripts/settings-file.sh

. ./databases.sh

session() { psql -XAtqw -v ON_ERROR_STOP=1 "$@"; }

# The user's statement_timeout must not end the first queries either.
export PGOPTIONS='-c statement_timeout=0'
version=$(($(sql 'show server_version_num') / 10000))
find_server || true
session -c 'select 1' > /dev/null 2>&1 || export PGHOST=127.0.0.1
# A mark must not wait for a synchronous standby.
PGOPTIONS="-c synchronous_commit=local $(options_without_limits $version)"
export PGAPPNAME=guardian-archive PGCLIENTENCODING=UTF8 PGOPTIONS

NOW="to_char(clock_timestamp() at time zone 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"')"

# The query that copies a file, as an argument of format(). Each row has the path, the size, and the length and data of one piece.
# A small file is read in one call, because the log cannot repair it if it is rewritten meanwhile. A large one is measured just before
# it is read. The last piece may be empty, so a file that is renamed while it is read is always noticed. The guardian fills up a
# short piece with zeros.
# shellcheck disable=SC2016 # These are the placeholders of format().
COPY='copy (with head as materialized (select pg_read_binary_file(%1$L, 0, 1048576, true) as data),
  file as materialized (select data, case when length(data) < 1048576 then length(data)
    else greatest((pg_stat_file(%1$L, true)).size, 1048576) end as size from head where data is not null)
  select %1$L, size::text, length::text, bytes
  from (select size, least(1048576, size - at) as length,
      case when at = 0 then data else pg_read_binary_file(%1$L, at, least(1048576, size - at), true) end as bytes
    from file, generate_series(0, size, 1048576) at) pieces) to stdout (format binary)'

# This query copies a segment. Its arguments are the name, the size, and the number of bytes that are read.
# It sends no zeros at the end of a piece. Version 13 has no rtrim() for bytes.
# shellcheck disable=SC2016 # These are the placeholders of format().
COPY_SEGMENT='copy (select %1$L, %2$L, least(1048576, %2$s - at)::text,
    substr(btrim($$\x01$$::bytea || bytes, $$\x00$$::bytea), 2)
  from generate_series(0, %2$s, 1048576) at,
    pg_read_binary_file($$pg_wal/$$ || %1$L, at, least(1048576, greatest(%3$s - at, 0))) bytes) to stdout (format binary)'

# Prints a line for each reason why the log that the server writes now could not be replayed.
obstacles() {
  session <<'SQL'
select 'obstacle wal_level is minimal, so the log cannot be replayed. Set it to replica, and restart the server'
  where current_setting('wal_level') = 'minimal';
select format('obstacle base backups cannot include the tablespace %I. Move its objects to pg_default, and drop it', spcname)
  from pg_tablespace where oid >= 16384;
SQL
}

# disk_space DIRECTORY NAME COLUMN prints a number of df in mebibytes.
disk_space() { df -Pk "$1" | { read -r _ && read -r line && echo "$2 $(($(echo "$line" | tr -s ' ' | cut -d ' ' -f "$3") / 1024))"; }; }

describe() {
  is_superuser=$(sql 'show is_superuser') || exit 1
  [ "$is_superuser" = on ] || fail "The user $PGUSER is no superuser. Set the superuser's password in the pod."
  [ $version -ge 13 ] || fail "Point-in-time recovery needs PostgreSQL 13 or newer."
  for program in tar dd sed grep; do
    command -v $program > /dev/null ||
      echo "obstacle a restore needs the program $program, which the image lacks. Add inject.shell to the policy, and restart the pods"
  done
  for program in postgres pg_ctl pg_controldata; do
    command -v $program > /dev/null || echo "obstacle a restore needs the program $program, which is not in the PATH of the image"
  done
  obstacles
  disk_space "$(sql 'show data_directory')/pg_wal/" free 4
  if measure_room "${data_directory:-.}"; then echo "temporary $temporary_mib"; fi
  session -v owners_keep="$(owners_keep_query)" <<'SQL'
select 'owners ' || (:owners_keep);
select 'lowered on' where current_setting('stateful_guardian.lowered_wal_keep_size', true) = 'on';
select 'log ' || coalesce(sum(size), 0)::bigint / 1048576 from pg_ls_waldir();
select 'kept ' || setting || E'\nsource ' || case when sourcefile like '%/postgresql.auto.conf' then 'alter system' else source end
  from pg_settings where name = 'wal_keep_size';
select 'alter-system ' || coalesce(current_setting('allow_alter_system', true), 'on');
select 'segment-size ' || setting from pg_settings where name = 'wal_segment_size';
select 'identity ' || system_identifier from pg_control_system();
SQL
}

# Succeeds if ALTER SYSTEM would remove the owner's value, or leave the note of the hook `reserve`.
has_other_keep_lines() {
  while IFS='' read -r line; do
    case $line in *wal_keep_size*) is_our_keep "$line" || return 0;; esac
  done < "$auto_conf"
  return 1
}

keep() {
  if measure_room "${data_directory:-.}"; then
    [ -z "$GUARDIAN_MEGABYTES" ] || ! needs_brake || return 0
    if has_other_keep_lines; then
      replace_lines "$auto_conf" is_about_our_keep '' "${GUARDIAN_MEGABYTES:+"wal_keep_size = '${GUARDIAN_MEGABYTES}MB'"}" ||
        fail "$auto_conf could not be changed."
      session -c 'select pg_reload_conf()'
      return
    fi
  fi
  if [ -n "$GUARDIAN_MEGABYTES" ]; then change="set wal_keep_size = '${GUARDIAN_MEGABYTES}MB'"; else change='reset wal_keep_size'; fi
  session -c "alter system $change" -c 'select pg_reload_conf()'
}

# may_close_segments COUNT. The server stops if it cannot begin the next one. After a switch, it does that only for the next record.
may_close_segments() {
  if ! measure_room "${data_directory:-.}" || segments_fit $(($1 + 1)); then return 0; fi
  segments_fit "$1" && session -c "select pg_logical_emit_message(true, 'stateful-guardian', '')" > /dev/null &&
    measure_room "$data_directory" && segments_fit "$1"
}

# Ends a segment that has a record which no replay can pass.
close_segment() {
  may_close_segments 1 || fail "The volume is full, and has no room for the next segment of the log. Enlarge the volume."
  session -c 'select from pg_switch_wal()'
}

# A mark takes about 200 bytes of the log, and must not be what makes the server begin a segment that does not fit.
has_room_for_mark() {
  if ! measure_room "${data_directory:-.}" || segments_fit 1; then return 0; fi
  [ $(($(sql "select pg_current_wal_insert_lsn() - '0/0'") % segment_bytes)) -lt $((segment_bytes - 65536)) ]
}

# Commits two transactions, and prints a position after them up to which the log is on the disk. It adds a digest of the bytes before
# that position, and of those before each earlier one in GUARDIAN_TAILS, which has words of the form FILE:END. They show whether this
# server has written the stored log. A promotion copies the open segment, so the files of all timelines with that number are read.
mark() {
  found=$(obstacles)
  if [ -n "$found" ]; then echo "$found"; return; fi
  has_room_for_mark || fail "The volume is full, and has no room for the next segment of the log. Enlarge the volume."
  disk_space "$(sql 'show data_directory')" used 3 || true
  session -v now="$NOW" -v tails="$GUARDIAN_TAILS" <<'SQL'
select 'before ' || pg_current_xact_id();
select 'time ' || :now;
select from pg_sleep(0.002);
select 'after ' || pg_current_xact_id();
-- A transaction without changes does not wait for its commit record. That of a third one makes the WAL writer flush this position.
select pg_current_xact_id() as third, pg_current_wal_insert_lsn() as position \gset
with recursive waiting(has_ended) as (
  select false
  union all
  select pg_sleep(0.005) is not null and pg_current_wal_flush_lsn() >= :'position' from waiting where not has_ended
) select from waiting where has_ended;
select left(pg_walfile_name(:'position'), 8) as timeline \gset
select 'position ' || (:'position'::pg_lsn - '0/0');
select 'timeline ' || ('x' || :'timeline')::bit(32)::int;
select 'history ' || regexp_split_to_table(pg_read_file('pg_wal/' || :'timeline' || '.history', 0, 1048576, true), E'\n');
select 'identity ' || system_identifier from pg_control_system();
select 'segment-size ' || setting from pg_settings where name = 'wal_segment_size';
select 'prepared ' || current_setting('max_prepared_transactions');
select 'file ' || name from pg_ls_dir('pg_wal') name;
select :'timeline' || upper(lpad(to_hex(last >> 32), 8, '0') || lpad(to_hex(last % 4294967296 / size), 8, '0')) || ':' || last % size + 1 as own
  from (select (:'position'::pg_lsn - '0/0')::bigint - 1 as last, setting::bigint as size from pg_settings where name = 'wal_segment_size') mark \gset
with places as materialized (
  select name, split_part(tail, ':', 2)::bigint as ending
  from unnest(string_to_array(:'tails', ' ') || :'own'::text) tail join pg_ls_dir('pg_wal') name on substr(name, 9) = substr(tail, 9, 16)
) select 'tail ' || name || ':' || ending || ' ' || left(encode(sha256(data), 'hex'), 16)
  from places, pg_read_binary_file('pg_wal/' || name, greatest(ending - 8192, 0), least(ending, 8192), true) data
  where data is not null;
SQL
}

# Copies the segments in GUARDIAN_RANGES, which are pairs of names, and of the last one only the first GUARDIAN_END bytes. What follows
# those may be from an earlier use of the file. It fails in a standby, whose files pg_rewind may have replaced.
copy_log() {
  session -v copy="$COPY_SEGMENT" -v ranges="$GUARDIAN_RANGES" -v ending="$GUARDIAN_END" <<'SQL'
select pg_current_wal_lsn() \gset
select setting as size from pg_settings where name = 'wal_segment_size' \gset
select format(:'copy', name, :size, case when name = right(:'ranges', 24) then :ending else :size end)
  from unnest(string_to_array(:'ranges', ' ')) with ordinality ranges(range, place), pg_ls_dir('pg_wal') name
  where length(name) = 24 and name collate "C" between left(range, 24) and right(range, 24)
  order by place, name collate "C" \gexec
SQL
}

# Copies the data directory without what PostgreSQL's manual lets a base backup leave out. A directory has the size -1.
# An empty file is not opened, because it may be a socket or a pipe.
copy_base() {
  may_close_segments 3 || fail "The volume is full, and has no room for the three segments of the log that a base backup closes. Enlarge the volume."
  if [ $version -ge 15 ]; then
    start="pg_backup_start('stateful-guardian', true)" stop='pg_backup_stop(false)'
  else
    start="pg_start_backup('stateful-guardian', true, false)" stop='pg_stop_backup(false, false)'
  fi
  session -v copy="$COPY" -v now="$NOW" -v start="$start" -v stop="$stop" -v pgdata="${PGDATA:-}" <<'SQL'
select :start - '0/0' as first \gset
with recursive entries(path, size) as (
  select ''::text, -1::bigint
  union all
  select child, case when file.isdir then -1 else file.size end
    from entries, pg_ls_dir('./' || path, true, false) name, concat(path, case when path <> '' then '/' end, name) child,
      pg_stat_file(child, true) file
    where entries.size = -1 and file.size is not null
      and path !~ '^(pg_(wal|replslot|dynshmem|notify|serial|snapshots|stat_tmp|subtrans)|log|lost\+found)$'
      and name !~ '^(pgsql_tmp|pg_internal\.init|\.s\.PGSQL\.)'
      and child !~ '^(postmaster\.(pid|opts)|backup_(label|manifest)|tablespace_map|(standby|recovery)\.signal|lost\+found|guardian-restored)$'
)
select case when size > 0 then format(:'copy', path)
    else format($$copy (select %L, %L, '0', ''::bytea) to stdout (format binary)$$, path, size) end
  from entries where path <> '' order by path collate "C" \gexec
select lsn - '0/0' as last, ('x' || left(pg_walfile_name(lsn), 8))::bit(32)::int as timeline, labelfile as label from :stop \gset
copy (
  select name, length(data)::text, length(data)::text, data from (values
    ('backup_label', :'label'),
    ('guardian-facts', concat_ws(E'\n', 'start ' || :'first', 'stop ' || :'last', 'timeline ' || :'timeline', 'time ' || :now,
      'identity ' || (select system_identifier from pg_control_system()), 'version ' || current_setting('server_version_num')::int / 10000,
      'folder ' || current_setting('data_directory'), 'user ' || current_user, 'libraries ' || current_setting('shared_preload_libraries'),
      'pgdata ' || :'pgdata', (select string_agg('invalid ' || oid, E'\n') from pg_database where datconnlimit = -2)))
  ) files(name, text), convert_to(text, 'UTF8') data
) to stdout (format binary);
SQL
}

# Prints the names of the databases, and those of the tables with the numbers of their files, by which the log knows them.
catalogue() {
  session -c "select 'identity ' || system_identifier from pg_control_system()"
  session -c "select 'database ' || oid || ' ' || regexp_replace(quote_ident(datname), '[[:cntrl:]]', ' ', 'g') from pg_database"
  uris=$(database_uris)
  for uri in $uris; do
    session -d "$uri" <<'SQL' || true
select concat_ws(' ', 'file', (select oid from pg_database where datname = current_database()), relfilenode, class.oid,
    case when relkind in ('r', 'm') and class.oid >= 16384 then regexp_replace(class.oid::regclass::text, '[[:cntrl:]]', ' ', 'g') end)
  from pg_class class where relfilenode >= 16384 and relpersistence <> 't';
SQL
  done
}

case $GUARDIAN_STEP in
  describe) describe;;
  keep) keep;;
  mark) mark;;
  close_segment) close_segment;;
  copy_log) copy_log;;
  copy_base) copy_base;;
  catalogue) catalogue;;
esac
