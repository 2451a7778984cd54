#!/bin/sh
# Answers the checks of a healthy server over one session.
set -eu
. ../../redis/scripts/client.sh

. ./monitor-session.sh

answer() {
  [ "$1" = role ] || { answer_common "$1"; return; }
  query 'info replication'
  case $result in *role:master*) reply primary;; *role:slave*) reply replica;; *) leave_to_script;; esac
}

connect
run_monitor
