#!/bin/sh
# Holds or releases the reserve that room.sh describes. It prints nothing while the state is unknown.
set -eu
. ./client.sh

. ./brake.sh

. ./allocation.sh

. ./trim-wal.sh

. ./largest.sh

. ../../postgres/scripts/mounts.sh

# Sets `server_pid` and `server_status`.
has_postmaster() {
  { read -r server_pid && for _ in 2 3 4 5 6 7 8; do read -r server_status; done; } 2> /dev/null < "$folder/postmaster.pid" &&
    grep -qsE '^post(gres|master)$' "/proc/$server_pid/comm"
}

# The status stays the same while the server recovers from a crash. It then rejects connections.
is_ready() { has_postmaster && [ "$server_status" = ready ] && { has_ample_room || pg_isready -q -t 3 || [ $? != 1 ]; }; }

# A signal needs no free connection, and no superuser. A server that recovers takes it too.
reload() {
  $has_changed && has_postmaster || return 0
  has_changed=false
  kill -HUP "$server_pid" 2> /dev/null || sql 'select pg_reload_conf()' > /dev/null
}

# This script may run as root.
finish() {
  chown -R "$(stat -c %u:%g "$auto_conf")" "$reserve" 2> /dev/null || true
  printf '%s\n' "$1"
  exit 0
}

# The server applies nothing of a reload while its settings have an error. The mark then stays, so that each check reloads it again.
lift_brake() {
  end_brake || fail "$auto_conf could not be changed. Check that its volume has free space"
  if $was_braked; then has_changed=true; fi
  reload
  $was_braked && [ -n "$(sql_quietly 'show stateful_guardian.read_only' 2> /dev/null)" ] || return 0
  touch "$reserve/brake"
  where=$(sql_quietly "select format(' in line %s of %s', sourceline, sourcefile) from pg_file_settings where error !~ 'applied' limit 1" 2> /dev/null) || true
  finish "released: PostgreSQL stays read-only, because its settings have an error$where. Correct that, and writes return."
}

finish_without_brake() { lift_brake; finish "$1"; }

# shellcheck disable=SC3013 # dash and BusyBox have -nt.
is_new_database() { $is_early_check && [ "$folder/PG_VERSION" -nt "${GUARDIAN_DIR:-/guardian}/reserve-folder" ]; }

# On a busy node, the clients of a new database can take that room before the first check. It then gets what is left.
had_room_at_first_start() {
  is_new_database || return 1
  own_kib=$(du -sk "$folder/" 2> /dev/null) || true
  [ $((free_mib + (${own_kib%%[!0-9]*} + 0 >> 10))) -ge $((16 * segment_mib)) ]
}

# A standby gets the folder also without room, because it may become the primary of a full volume.
create_folder() {
  obstacle=$(why_never_a_reserve)
  [ -z "$obstacle" ] || return 1
  obstacle='the hook init of this pod could not release one. It needs PGDATA, and a restart with this version of the policy'
  [ -n "$prepared" ] && [ "$(readlink -f "$prepared")" = "$(readlink -f "$folder")" ] || return 1
  obstacle=$(why_no_room_for_reserve)
  [ -z "$obstacle" ] || { is_in_standby_mode && [ "$volume_mib" -ge $((16 * segment_mib)) ]; } || had_room_at_first_start || return 1
  mkdir "$reserve"
}

# give_way TEST lowers the guardian's own wal_keep_size if that function succeeds.
give_way() {
  find_our_keep && owners_mib=$(sql_quietly "$(owners_keep_query)" 2> /dev/null) || return 0
  { echo "$owners_mib" | tee "$reserve/owners-keep"; } > /dev/null 2>&1 || true
  if "$1"; then lower_our_keep || true; fi
}

# Without a brake, nothing stops the server between two checks.
# shellcheck disable=SC2317,SC2329 # give_way calls it.
may_stop_soon() { [ $((blocks_mib + ready_mib)) -lt $((8 * segment_mib)) ]; }

finish_as_standby() {
  release_for_recovery
  give_way may_stop_soon
  if needs_brake; then touch "$reserve/full" || true; else rm -f "$reserve/full"; fi
  obstacle=$(why_no_room_for_reserve)
  has_last_part || [ -z "$obstacle" ] || finish_without_brake "none: $obstacle"
  hold_reserve
  finish_holding
}

print_held() { echo "held: $(($(size_of first) + $(size_of second))) MiB"; }

finish_holding() { finish_without_brake "$(print_held)"; }

# A transaction that is open ignores the setting, and so does a client that overrides it. Later on, the owner may write in the pod.
# The empty transaction keeps the server's timed checkpoints going, which free WAL. With archive_timeout, it would use up segments.
end_writers() {
  if segments_fit 1; then may_commit="current_setting('archive_timeout') = '0'"; else may_commit=false; fi
  sql_quietly "select case when $may_commit then txid_current() end, (select count(pg_terminate_backend(pid)) from pg_stat_activity where pid <> pg_backend_pid() and case backend_type
    when 'autovacuum worker' then not current_setting('autovacuum')::bool
    when 'client backend' then backend_xid is not null and application_name <> 'make-room' and not ($was_braked and client_addr is null)
    else backend_type like 'logical%worker' and current_setting('wal_retrieve_retry_interval') = '600001ms' end)" > /dev/null 2>&1 || true
}

# A writer can take each block that is freed. The rest of the file's last block, of at least 1 KiB, still has room for whole lines.
append_brake() { [ $(($(stat -c %s "$auto_conf") % 1024)) -lt 600 ] && { echo; brake_settings; } >> "$auto_conf" && has_changed=true; }

apply_brake() {
  set_brake || append_brake || { end_writers; set_brake; }
  reload
}

finish_braked() {
  apply_brake
  end_writers
  database=$(largest_databases 1 2> /dev/null) || true
  if grep -qs 'stateful-guardian: the volume' "$folder/pg_hba.conf"; then refuses=', refuses connections over TCP'; fi
  finish "released: PostgreSQL is read-only${refuses:-}, and accepts writes again by itself once $((4 * segment_mib + 2 - $(size_of second))) MiB are free. \
To remove whole tables, or to VACUUM one after a failed import, open a session that may write: \
\`kubectl -n $GUARDIAN_NAMESPACE exec -it $GUARDIAN_POD -- env PGOPTIONS='-cdefault_transaction_read_only=off -csynchronous_commit=local' PGAPPNAME=make-room \
psql ${PGHOST:+-h $PGHOST -p ${PGPORT:-5432} }-U $PGUSER ${database:-DATABASE}\`. Avoid DELETE, whose WAL can stop the server. \
Without the guardian, make room and delete the pod, or follow the note in postgresql.auto.conf."
}

# Clients can fill a small volume between two checks, so a new database gets its reserve while initdb still runs. The first six checks
# of a pod wait for that program, each until the next one is due.
await_initdb() {
  [ -n "$prepared" ] && [ ! -d "$prepared/pg_wal/pgsql_tmp_reserve" ] && [ -z "${GUARDIAN_REMOVE_RESERVE:-}" ] || return 0
  { read -r waits < "${GUARDIAN_DIR:-/guardian}/reserve-waits"; } 2> /dev/null || waits=0
  [ "$waits" -lt 6 ] && { echo $((waits + 1)) | tee "${GUARDIAN_DIR:-/guardian}/reserve-waits"; } > /dev/null 2>&1 || return 0
  is_early_check=true
  end=$(($(date +%s) + 9))
  until [ -e "$prepared/global/pg_control" ]; do
    [ "$(date +%s)" -lt $end ] || exit 0
    sleep 0.2
  done
}

export PGOPTIONS="${PGOPTIONS:-} -c statement_timeout=3s -c synchronous_commit=local"
has_changed=false was_braked=false is_early_check=false
{ read -r prepared < "${GUARDIAN_DIR:-/guardian}/reserve-folder"; } 2> /dev/null || prepared=''
await_initdb
if find_server; then folder=$data_directory; else folder=${prepared:-${PGDATA:-}}; fi
measure_room "$folder" || exit 0
if [ -e "$reserve/brake" ]; then was_braked=true; fi
if [ -n "${GUARDIAN_REMOVE_RESERVE:-}" ]; then
  release first
  release second
  lift_brake
  rm -rf "$reserve"
  finish 'none: it is turned off'
fi

if ! is_ready; then
  if [ ! -d "$reserve" ]; then
    is_new_database && create_folder || exit 0
    hold_reserve
    finish "$(print_held)"
  fi
  release_for_recovery
  ! is_in_standby_mode && needs_brake || exit 0
  apply_brake
  finish 'released: PostgreSQL does not accept connections yet, and starts read-only.'
fi
if [ ! -d "$reserve" ] && ! create_folder; then
  give_way may_stop_soon
  finish_without_brake "none: $obstacle"
fi
if is_in_standby_mode; then finish_as_standby; fi

hold_reserve
remember_standbys
trim_wal
give_way needs_brake
hold_reserve
if needs_brake; then finish_braked; fi
finish_holding
