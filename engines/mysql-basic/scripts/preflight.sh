#!/bin/sh
# Tests what the policy assumes, and prints one line for each assumption. It changes nothing.
set -u
. ./client.sh

. ./replication.sh

. ./reports.sh

report_durability() {
  if [ "$(sql 'select @@innodb_flush_log_at_trx_commit in (1, 3)')" = 1 ]; then
    echo "ok: InnoDB flushes each commit to disk."
  else
    echo "warning: A crash can lose acknowledged commits. Set innodb_flush_log_at_trx_commit to 1."
  fi
}

report_replication() {
  case $(sql 'show replica status' 2>&1) in *'ERROR 1227'*)
    echo "warning: The user $user cannot see the replica status, so an update would not wait for a replica. $LOGIN_ADVICE"
    return;;
  esac
  read_replica_status || return 0
  if [ -n "$status" ] && is_replicating; then
    echo "ok: This replica replicates from $(field Source_Host)."
  elif [ -n "$status" ]; then
    echo "error: This replica does not replicate, so an update would wait for it. $(replication_error)"
  elif [ "$(sql "show global variables like 'wsrep_on'" | cut -f2)" = ON ]; then
    echo "error: This server is a member of a Galera cluster, which this policy does not wait for. Use the policy galera-basic."
  else
    echo "ok: This server has no source."
  fi
}

report_login_and_volume
report_durability
report_replication
