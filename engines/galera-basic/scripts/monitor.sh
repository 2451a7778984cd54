#!/bin/sh
# Answers the checks of a healthy member over one session.
set -eu
. ./status.sh

. ../../mysql-basic/scripts/monitor-session.sh

read_variable() { query "show global status like '$1'"; column Value || exit 0; }

accepts_writes() {
  read_variable wsrep_cluster_status && [ "$value" = Primary ] && read_variable wsrep_ready && [ "$value" = ON ] || return 1
  query "select count(*) = 0 and concat(@@read_only) in ('0', 'OFF') and @@wsrep_reject_queries = 'NONE' as accepts $BLOCKED_WRITES"
  column accepts && [ "$value" = 1 ] && has_free_space "$folder"
}

answer() {
  case $1 in
  writes) reply_if accepts_writes;;
  inspect) if read_fill; then reply_state "$fill"; else leave_to_script; fi;;
  metrics.galera_cluster_size) read_variable wsrep_cluster_size; reply "$value";;
  metrics.galera_receive_queue) read_variable wsrep_local_recv_queue; reply "$value";;
  *) leave_to_script;;
  esac
}

connect
run_monitor
