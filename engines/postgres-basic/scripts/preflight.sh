#!/bin/sh
# Tests what the policy assumes, and prints one line for each assumption. It changes nothing.
set -u
. ./client.sh

. ../../postgres/scripts/mounts.sh

. ../../postgres/scripts/durability.sh

report_login() {
  choose_login ask_server || true
  if ! message=$(sql 'select 1' 2>&1); then
    echo "error: The hooks cannot log in as $PGUSER. If the server runs, set PGUSER and PGPASSWORD in the container. $(first_line "$message")"
    exit 0
  fi
  if [ "$(sql "select pg_has_role('pg_read_all_stats', 'usage')")" = t ]; then
    echo "ok: The hooks log in as $PGUSER."
  else
    echo "warning: The hooks log in as $PGUSER, who cannot see how far a standby is behind its primary. Grant pg_monitor to that user."
  fi
}

report_standby() {
  if [ "$(sql 'select count(*) from pg_stat_wal_receiver')" = 1 ]; then
    echo "ok: This standby streams from a primary."
  else
    echo "error: This standby streams from no primary, so an update would wait for it. The log of its container has the reason."
  fi
}

report_primary() {
  for peer in ${GUARDIAN_PEERS:-}; do
    if [ "$(sql_on "$peer" 'select pg_is_in_recovery()' 2> /dev/null)" = f ]; then
      echo "error: Both this pod and ${peer%%.*} are primaries, so they have different data. Make one of them a standby, or run a single pod."
      return
    fi
  done
  echo "ok: This pod is the primary. Connected standbys: $(sql 'select count(*) from pg_stat_replication')."
}

report_login
if find_server; then report_volume "$data_directory"; else echo "warning: The data directory was not found. Set PGDATA in the container."; fi
report_durability
if [ "$(sql 'select pg_is_in_recovery()')" = t ]; then report_standby; else report_primary; fi
