# shellcheck shell=sh
# The steps of point-in-time recovery in a running server. The guardian puts the login of the basic policy before this text.
# Every file is read through SQL, so that no replication connection is needed, and no program besides psql.

session() { psql -XAtqw -v ON_ERROR_STOP=1 "$@"; }

sql 'select 1' > /dev/null
find_server || true
session -c 'select 1' > /dev/null 2>&1 || export PGHOST=127.0.0.1
# A mark must not wait for a synchronous standby, and a copy must not end at a timeout of the application.
export PGAPPNAME=guardian-archive PGCLIENTENCODING=UTF8
export PGOPTIONS='-c synchronous_commit=local -c statement_timeout=0 -c default_transaction_read_only=off -c search_path=pg_catalog'

NOW="to_char(clock_timestamp() at time zone 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"')"

# The query that copies a file, as an argument of format(). Each row has the path, the size, and the length and data of one piece.
# The last piece may be empty, so a file that is renamed while it is read is always noticed.
# shellcheck disable=SC2016 # These are the placeholders of format().
COPY='copy (select %1$L, %2$L, least(1048576, %2$s - at)::text, pg_read_binary_file(%3$L, at, least(1048576, %2$s - at), %4$L)
  from generate_series(0, %2$s::bigint, 1048576) at) to stdout (format binary)'

describe() {
  [ "$(sql 'show is_superuser')" = on ] || fail "The user $PGUSER is no superuser. Set the superuser's password in the pod."
  [ "$(sql 'show server_version_num')" -ge 130000 ] || fail "Point-in-time recovery needs PostgreSQL 13 or newer."
  for program in tar dd postgres pg_ctl pg_controldata; do
    command -v $program > /dev/null || echo "obstacle a restore needs the program $program, which is not in the PATH of the image"
  done
  df -Pk "$(sql 'show data_directory')/pg_wal/" | { read -r _ && read -r _ _ _ free _ && echo "free $((free / 1024))"; }
  session <<'SQL'
select 'log ' || coalesce(sum(size), 0)::bigint / 1048576 from pg_ls_waldir();
select 'kept ' || setting || E'\nsource ' || case when sourcefile like '%/postgresql.auto.conf' then 'alter system' else source end
  from pg_settings where name = 'wal_keep_size';
select 'obstacle wal_level is minimal, so the log cannot be replayed. Set it to replica' where current_setting('wal_level') = 'minimal';
select 'obstacle the tablespace ' || spcname || ' is outside of the data directory, and base backups cannot include it'
  from pg_tablespace where pg_tablespace_location(oid) like '/%';
SQL
}

keep() {
  if [ -n "$GUARDIAN_MEGABYTES" ]; then change="set wal_keep_size = '${GUARDIAN_MEGABYTES}MB'"; else change='reset wal_keep_size'; fi
  session -c "alter system $change" -c 'select pg_reload_conf()'
}

mark() {
  session -v now="$NOW" <<'SQL'
select 'before ' || pg_current_xact_id();
select 'time ' || :now;
select from pg_sleep(0.002);
select 'after ' || pg_current_xact_id();
select pg_switch_wal() as position \gset
select left(pg_walfile_name(:'position'), 8) as timeline \gset
select 'position ' || (:'position'::pg_lsn - '0/0');
select 'timeline ' || ('x' || :'timeline')::bit(32)::int;
select 'history ' || regexp_split_to_table(pg_read_file('pg_wal/' || :'timeline' || '.history', 0, 1048576, true), E'\n');
select 'identity ' || system_identifier from pg_control_system();
select 'segment-size ' || setting from pg_settings where name = 'wal_segment_size';
select 'file ' || name from pg_ls_dir('pg_wal') name;
SQL
}

# Copies the segments in GUARDIAN_RANGES, which are pairs of names. It fails in a standby, whose files pg_rewind may have replaced.
copy_log() {
  session -v copy="$COPY" -v ranges="$GUARDIAN_RANGES" <<'SQL'
select pg_current_wal_lsn() \gset
select format(:'copy', name, (select setting from pg_settings where name = 'wal_segment_size'), 'pg_wal/' || name, false)
  from unnest(string_to_array(:'ranges', ' ')) with ordinality ranges(range, place), pg_ls_dir('pg_wal') name
  where length(name) = 24 and name collate "C" between left(range, 24) and right(range, 24)
  order by place, name collate "C" \gexec
SQL
}

# Copies the data directory without what PostgreSQL's manual lets a base backup leave out. A directory has the size -1.
copy_base() {
  if [ "$(sql 'show server_version_num')" -ge 150000 ]; then
    start="pg_backup_start('stateful-guardian', true)" stop='pg_backup_stop(false)'
  else
    start="pg_start_backup('stateful-guardian', true, false)" stop='pg_stop_backup(false, false)'
  fi
  session -v copy="$COPY" -v now="$NOW" -v start="$start" -v stop="$stop" <<'SQL'
select set_config(name, '0', false) as unlimited from pg_settings where name = 'transaction_timeout'
  union all select set_config(name, '0', false) from pg_settings where name = 'idle_session_timeout' \g /dev/null
select :start - '0/0' as first \gset
with recursive entries(path, size) as (
  select ''::text, -1::bigint
  union all
  select child, case when file.isdir then -1 else file.size end
    from entries, pg_ls_dir('./' || path, true, false) name, concat(path, case when path <> '' then '/' end, name) child,
      pg_stat_file(child, true) file
    where entries.size = -1 and file.size is not null
      and path !~ '^(pg_(wal|replslot|dynshmem|notify|serial|snapshots|stat_tmp|subtrans)|log|lost\+found)$'
      and name !~ '^(pgsql_tmp|pg_internal\.init)'
      and child !~ '^(postmaster\.(pid|opts)|backup_(label|manifest)|tablespace_map|(standby|recovery)\.signal|lost\+found)$'
)
select case when size >= 0 then format(:'copy', path, size, path, true)
    else format($$copy (select %L, '-1', '0', ''::bytea) to stdout (format binary)$$, path) end
  from entries where path <> '' order by path collate "C" \gexec
select lsn - '0/0' as last, ('x' || left(pg_walfile_name(lsn), 8))::bit(32)::int as timeline, labelfile as label from :stop \gset
copy (
  select name, length(data)::text, length(data)::text, data from (values
    ('backup_label', :'label'),
    ('guardian-facts', concat_ws(E'\n', 'start ' || :'first', 'stop ' || :'last', 'timeline ' || :'timeline', 'time ' || :now,
      'identity ' || (select system_identifier from pg_control_system()), 'version ' || current_setting('server_version_num')::int / 10000,
      'folder ' || current_setting('data_directory'), 'user ' || current_user, 'libraries ' || current_setting('shared_preload_libraries')))
  ) files(name, text), convert_to(text, 'UTF8') data
) to stdout (format binary);
SQL
}

"$GUARDIAN_STEP"
