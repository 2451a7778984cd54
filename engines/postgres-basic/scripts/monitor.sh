#!/bin/sh
# Answers the checks of a healthy server over one session.
set -eu
. ./client.sh

. ./queries.sh

. ./monitor-session.sh

accepts_writes() {
  has_room_for_data || return 1
  query 'execute obstacle'
  if [ "$result" = standby ]; then
    query "select ($WAL_SENDER)"
    case $result in *" "*) ;; *) return 1;; esac
    result=$(export PGPORT="${result#* }"; sql_on "${result% *}" "$OBSTACLE" 2>&1) || if is_refusal "$result"; then return 0; else exit 0; fi
  fi
  [ "$result" = none ]
}

answer() {
  case $1 in
  writes) reply_if accepts_writes;;
  metrics.postgres_follows) reply_with 'execute follows';;
  metrics.postgres_replay_lag_bytes) reply_with 'execute replay_lag';;
  metrics.postgres_connections_used_ratio) reply_with 'execute connections';;
  *) answer_common "$1";;
  esac
}

[ ! -e "$REFUSAL_FILE" ] && find_server || exit 0
uses_socket=$(ask_server 'select inet_server_port() is null')
if [ "$uses_socket" = t ]; then connect; else connect -h 127.0.0.1; fi
prepare obstacle "$OBSTACLE"
prepare follows "$FOLLOWS"
prepare replay_lag "$REPLAY_LAG"
prepare connections "$CONNECTIONS"
run_monitor
