#!/bin/sh
# Answers the checks of a healthy server over one session.
set -eu
. ../../redis/scripts/client.sh

. ../../redis-basic/scripts/monitor-session.sh

# role.sh runs whenever it has something to note or to repair, and for a primary that the data does not name.
answer_role() {
  if ! read -r noted < "$DATA_FOLDER/guardian-epoch" || [ -s /guardian/redis-repl-timeout ]; then leave_to_script; return; fi
  query 'info replication'
  pick role master_link_status
  query 'hmget guardian primary epoch'
  case $value$result in
  "master$NEWLINE$GUARDIAN_POD$NEWLINE$noted$NEWLINE") reply "primary $noted";;
  "slave up$NEWLINE"?*"$NEWLINE$noted$NEWLINE") reply replica;;
  *) leave_to_script;;
  esac
}

# It writes the same heartbeat as writes.sh.
# shellcheck disable=SC2086 # The replies are numbers.
write_heartbeat() {
  query 'info replication'
  pick master_replid master_repl_offset
  query time 'hget guardian beat'
  set -- $result 0
  case $3 in *[!0-9]*) return 1;; esac
  query "hset guardian beat $(($1 > $3 ? $1 : $3 + 1)) replid ${value% *} offset ${value#* }"
}

answer() {
  case $1 in
  role) answer_role;;
  writes) reply_if write_heartbeat;;
  *) answer_common "$1";;
  esac
}

KEEPS_DATA=true
find_data_folder
connect
run_monitor
