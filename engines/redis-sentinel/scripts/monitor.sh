#!/bin/sh
# Answers the checks of a healthy server over one session.
set -eu
. ../../redis/scripts/client.sh

. ./sentinel.sh

. ../../redis-basic/scripts/monitor-session.sh

answer() {
  [ "$1" = role ] || { answer_common "$1"; return; }
  query 'info replication'
  case $result in *role:slave*) reply replica; return;; esac
  if [ -z "${sentinel_cli:-}" ]; then find_own_sentinel; else masters=$(sentinel masters); fi
  case $masters in *"runid$NEWLINE$server_run"*) reply primary;; *) leave_to_script;; esac
}

connect
run_monitor
