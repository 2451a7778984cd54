#!/bin/sh
# Answers the checks of a healthy server over one session.
set -eu
: "${PRIMARY_SERVICE:=postgres-primary}"
. ./client.sh

. ./queries.sh

. ../../postgres-basic/scripts/monitor-session.sh

# It does what writes.sh does. A login through the Service takes more CPU than all other checks together, so it is tried less often.
accepts_writes() {
  [ ! -e /guardian/successor ] && has_room_for_data || return 1
  if is_due service 20; then
    if service_leads_to_standby; then exit 0; fi
    # This session must not hide from a failover that the server refuses all new ones.
    [ -n "$service_answer" ] || sql 'select 1' > /dev/null || exit 0
  fi
  query 'execute flushed'
  before=${result:?}
  query 'select pg_current_xact_id()'
  for pause in 0.3 0.7; do
    query "select pg_sleep($pause)"
    query "execute confirmed('$before')"
    if [ "$result" = t ]; then return 0; fi
  done
  return 1
}

answer() {
  case $1 in
  writes) reply_if accepts_writes;;
  metrics.postgres_follows) reply_with 'execute follows';;
  metrics.postgres_connection_timeout_missing) reply_with 'execute lacks_timeout';;
  *) answer_common "$1";;
  esac
}

data_directory=$PGDATA
# The first write check tries the Service, so that a new monitor hides no failure that the script has reported.
# shellcheck disable=SC2034 # is_due reads it.
last_service=0
export PGOPTIONS="$PGOPTIONS -c synchronous_commit=local"
connect -d postgres
prepare flushed "$FLUSHED_IF_WRITABLE"
prepare confirmed "$(confirmed_beyond "\$1")"
prepare follows "$FOLLOWS"
prepare lacks_timeout "select ($(streams_without_timeout))::int"
run_monitor
