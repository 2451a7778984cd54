# shellcheck shell=sh disable=SC2154 # The script that includes this file sets `data_directory`.
# The session of a monitor, and the checks that all policies for PostgreSQL have. The session is never idle in a transaction.
. ../../shared/monitor.sh

. ./shortages.sh

# query SQL sets `result` to the one line of the answer.
query() { printf '%s;\n' "$1" >&7 && IFS='' read -r result <&8 || exit 0; }

# prepare NAME SQL. Planning a query on the system views takes longer than running it.
prepare() { printf 'prepare %s as %s;\n' "$1" "$2" >&7; }

reply_with() { query "$1"; reply "$result"; }

connect() {
  export PGAPPNAME=stateful-guardian
  start_client psql -XAtqw -v ON_ERROR_STOP=1 "$@"
  query "$(quiet_statement); select has_table_privilege('pg_authid', 'select')"
  if [ "$result" = t ]; then accounts=pg_authid; else accounts=pg_roles; fi
  measure_volume "$data_directory/pg_wal/" || exit 0
  if [ "$(stat -c %d "$data_directory/")" = "$(stat -c %d "$data_directory/pg_wal/")" ]; then has_one_volume=true; else has_one_volume=false; fi
  prepare shortages "select count(*) from ($(shortages_query)) findings"
  prepare timeline "$TIMELINE"
  prepare replication 'select pg_is_in_recovery(), count(*) from pg_stat_get_wal_senders()'
  query "select greatest(128, pg_size_bytes(current_setting('wal_segment_size')) >> 17)"
  ample_mib=$result
  prepare tls_file "select case when current_setting('ssl')::bool then current_setting(\$1) else '' end"
  prepare accounts "select (select sum(hashtext(concat(a, rolvaliduntil < now()))) from $accounts a), sum(xmin::text::bigint) from pg_database"
  # The result changes if a new session might be refused or get other settings. It is empty if this session is in the way: if connections
  # run out, or if DROP DATABASE or CREATE DATABASE waits for it, which they do for five seconds.
  prepare login "select coalesce((select hashtext(concat(a, rolvaliduntil < now(), d.xmin, pg_conf_load_time(),
      (select sum(xmin::text::bigint) from pg_db_role_setting where setdatabase in (0, d.oid) and setrole in (0, a.oid))))::text
    from $accounts a, pg_database d where rolname = session_user and datname = current_database()
      and (select sum(pg_stat_get_db_numbackends(oid)) from pg_database) + current_setting('superuser_reserved_connections')::int <
        current_setting('max_connections')::int
      and not exists (select from pg_locks where classid = d.tableoid and objid = d.oid and mode in ('ShareLock', 'AccessExclusiveLock'))), '')"
  query 'execute login'
  first_login=${result:?}
}

# A smart shutdown waits for all sessions, and a session goes on answering while the postmaster is stopped or dead.
# The shell reads byte by byte, and the file `status` has the state nearer to its beginning than `stat` has the end of its line.
postmaster_accepts() {
  { read -r _pid; for _ in 2 3 4 5 6 7 8; do read -r _status; done; } < "$data_directory/postmaster.pid" || return 1
  while read -r _field _state _ && [ "$_field" != State: ]; do :; done < "/proc/$_pid/status" || return 1
  case $_status/$_state in ready/[RSD]) ;; *) return 1;; esac
}

watch() {
  [ "$clock" != "${watched:-}" ] || return 0
  if is_due session 3; then is_session_due=true; else is_session_due=false; fi
  [ -n "$check" ] || $is_session_due || return 0
  watched=$clock
  postmaster_accepts || return 1
  if $is_session_due; then query 'execute login'; [ "$result" = "$first_login" ] || return 1; fi
  ! is_due login 120 || sql 'select 1' > /dev/null
}

# Sets `volume_mib` and `free_mib` for the volume of the WAL. A measurement starts a process, so the checks of the same second share one.
measure_wal_volume() {
  if [ "$clock" != "${measured:-}" ]; then
    measure_volume "$data_directory/pg_wal/" || return 1
    measured=$clock wal_volume_mib=$volume_mib wal_free_mib=$free_mib
  fi
  volume_mib=$wal_volume_mib free_mib=$wal_free_mib
}

measure_data_volume() { if $has_one_volume; then measure_wal_volume; else measure_volume "$data_directory"; fi; }

has_room_for_data() { measure_data_volume && [ "$free_mib" -ge 1 ]; }

# Without the verifiers, only a login shows that a password has changed. A finding about collations has to be checked again, too.
answer_inspect() {
  query 'execute shortages'
  if [ "$result" = 0 ] && ! has_archive_backlog && ! is_braked && [ "$accounts" = pg_authid ] && read -r _ _ _changed < "${GUARDIAN_DIR:-/guardian}/collations" && [ -z "$_changed" ]; then
    query 'execute accounts'
    if measure_data_volume && is_nearly_full; then result="$result $((free_mib * 50 / volume_mib))"; fi
    [ -s "${GUARDIAN_DIR:-/guardian}/no-orphans" ] || result="$result $((free_mib >> 4))"
    reply_state "$result"
  else
    leave_to_script
  fi
}

# With this much free space, reserve.sh has nothing to do, unless a reserve has come to fit, or the role or the standbys have changed.
answer_reserve() {
  if measure_wal_volume && [ "$free_mib" -gt "$ample_mib" ] && ! is_braked; then
    query 'execute replication'
    reply_state "$result $((free_mib * 100 / volume_mib))"
  else
    leave_to_script
  fi
}

# The settings change only with a reload, which ends the monitor.
answer_tls() {
  [ "$accounts" = pg_authid ] || { leave_to_script; return; }
  if [ -z "${tls_files:-}" ]; then
    for _kind in cert key ca crl; do query "execute tls_file('ssl_${_kind}_file')"; tls_files=${tls_files:-}$result$NEWLINE; done
  fi
  answer_certificate "$1" "$data_directory" "$tls_files"
}

answer_common() {
  case $1 in
  role) query 'execute timeline'; if [ "$result" = 0 ]; then reply replica; else reply "primary $result"; fi;;
  identity) reply_state 'the same server';;
  inspect) answer_inspect;;
  reserve) answer_reserve;;
  metrics.tls_certificate_*) answer_tls "$1";;
  *) leave_to_script;;
  esac
}
