#!/bin/sh
# Tests what the policy assumes, and prints one line for each assumption. It changes nothing.
set -u
. ./logins.sh

. ./client.sh

. ../../postgres/scripts/mounts.sh

. ../../postgres/scripts/durability.sh

. ./collations.sh

. ../../shared/needs-replica.sh

. ../../postgres/scripts/linked-folders.sh

. ./room.sh

. ./allocation.sh

report_reserve() {
  folder=${data_directory:-.}
  measure_room "$folder" && [ ! -d "$reserve" ] && [ "$volume_mib" -gt 0 ] || return 0
  obstacle=$(why_never_a_reserve)
  shortage=$(why_no_room_for_reserve)
  if [ -n "$obstacle" ]; then
    result=". This pod gets no reserve, because $obstacle"
  elif [ -n "$shortage" ]; then
    result=", and has no room for a reserve: $shortage"
  else
    result=", and has room for a reserve of $((3 * segment_mib)) MiB"
  fi
  echo "ok: The volume of $GUARDIAN_POD is $(((volume_mib - free_mib) * 100 / volume_mib)) % full$result. [reserve]"
}

# Ends the script if the hooks cannot log in, because nothing else can be tested then.
report_hook_login() {
  if ! $can_query; then
    echo "error: The hooks cannot log in as $PGUSER. If the server runs, the Secret may have changed since the database was created. If the container has no password, set PGUSER and PGPASSWORD. $(first_line "$message") [not-checked]"
    exit 0
  elif [ "$(sql "select pg_has_role('pg_read_all_stats', 'usage')")" = t ]; then
    echo "ok: The hooks can query the server as $PGUSER."
  else
    echo "warning: The hooks query the server as $PGUSER, who cannot see how far a standby is behind its primary. Grant pg_monitor to that user. [not-checked]"
  fi
}

report_standby() {
  if [ "$(sql 'select count(*) from pg_stat_wal_receiver')" = 1 ]; then
    echo "ok: This standby streams from a primary."
  else
    echo "error: This standby streams from no primary, so an update would wait for it. The log of its container has the reason. [not-replicating]"
  fi
}

report_primary() {
  for peer in ${GUARDIAN_PEERS:-}; do
    if [ "$(sql_on "$peer" 'select pg_is_in_recovery()' 2> /dev/null)" = f ]; then
      echo "error: Both this pod and ${peer%%.*} are primaries, so they have different data. Make one of them a standby, or run a single pod. [two-primaries]"
      return
    fi
  done
  standbys=$(sql 'select count(*) from pg_stat_replication')
  echo "ok: This pod is the primary. Connected standbys: $standbys."
  needed=$(sql "select coalesce(substring(current_setting('synchronous_standby_names') from '(\d+)\s*\(')::int, 1)
    where current_setting('synchronous_standby_names') <> '' and current_setting('synchronous_commit') not in ('off', 'local')")
  [ -z "$needed" ] || standbys=$(sql "select count(*) from pg_stat_replication where sync_state is distinct from 'async'")
  report_needed_replicas "$needed" "$standbys" 'usually within 5 s'
}

# A start script can choose another folder than PGDATA, and root may not look into the processes of another user.
report_data_directory() {
  find_server || data_directory=$(sql 'show data_directory' 2> /dev/null)
  if [ -d "$data_directory" ]; then
    report_volume "$data_directory"
    report_linked_folders "$data_directory"
  else
    echo "warning: The data directory was not found. Set PGDATA in the container, and make sure that a restart keeps that folder. [not-checked]"
  fi
}

report_dump_programs() {
  for dump_program in pg_dump pg_dumpall; do
    command -v "$dump_program" > /dev/null && continue
    echo "warning: The guardian cannot back up this database, because its image lacks $dump_program. Use volume snapshots, or an image that has it. [cannot-be-backed-up]"
    return
  done
}

choose_login ask_server || true
report_dump_programs
report_data_directory
if message=$(sql 'select 1' 2>&1); then can_query=true; else can_query=false; fi
report_client_logins
report_hook_login
report_collations
report_durability
report_reserve
if [ "$(sql 'select pg_is_in_recovery()')" = t ]; then report_standby; else report_primary; fi
