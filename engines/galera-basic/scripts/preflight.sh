#!/bin/sh
# Tests what the policy assumes, and prints one line for each assumption. It changes nothing.
set -u
. ./status.sh

. ../../mysql-basic/scripts/reports.sh

report_membership() {
  read_status
  size=$(field wsrep_cluster_size) state=$(field wsrep_local_state_comment)
  if [ -z "$state" ]; then
    echo "error: Galera does not run in this server, so an update would wait for it. Use the policy mysql-basic. [not-checked]"
  elif ! has_quorum; then
    echo "error: This member is not in a primary component, so it accepts no queries. Bring the other members back before any restart. [no-quorum]"
  elif [ "$size" -lt "${GUARDIAN_REPLICAS:-1}" ]; then
    echo "error: The cluster of this member has the size $size, but there are $GUARDIAN_REPLICAS pods. Find out why the others have not joined before any restart. [members-missing]"
  elif [ "$state" != Synced ]; then
    echo "warning: This member is in the state $state, and an update would wait until it is Synced. [member-not-synced]"
  else
    echo "ok: This member is synced, in a cluster of $size."
  fi
}

report_durability() {
  if [ "$(sql 'select @@innodb_flush_log_at_trx_commit in (1, 3)')" = 1 ]; then
    echo "ok: InnoDB flushes each commit to disk."
  else
    echo "warning: If all members crash together, acknowledged commits can be lost. To prevent that, set innodb_flush_log_at_trx_commit to 1. [loses-writes]"
  fi
}

report_login_and_volume
report_membership
report_durability
