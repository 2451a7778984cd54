#!/bin/sh
# Checks what this policy assumes, and changes nothing.
set -eu
. ../../redis/scripts/client.sh
. ../../redis-basic/scripts/checks.sh
. ../../redis-basic/scripts/needs-replica.sh
. ./sentinel.sh

check_sentinel() {
  find_own_sentinel || { echo "error: $(why_no_sentinel). [not-checked]"; return; }
  read_group "$info"
  if [ "$group_run_id" = "$run_id" ] || reachable_replicas | grep -q "^$run_id "; then
    echo "ok: Sentinel watches this pod in the group $group."
  else
    echo "error: Sentinel does not reach this pod in the group $group, so an update would stop here. Check replica-announce-ip, and the log of Sentinel. [unknown-to-sentinel]"
  fi
  if answer=$(sentinel ckquorum "$group" 2>&1); then echo "ok: Enough Sentinels are up for a failover."; else
    echo "warning: Sentinel cannot replace a crashed primary (${answer%%.*}). If it counts Sentinels of former pods, run SENTINEL RESET $group in one pod after the other. [no-sentinel-quorum]"
  fi
}

# A rename-command may take away what the switchover needs.
check_commands() {
  for name in client replicaof; do
    if [ -z "$(cli command info $name 2>&1)" ]; then
      echo "error: The command $name is renamed or removed, and the switchover needs it. Remove that rename-command. [not-checked]"
    fi
  done
}

check_folder
check_login
check_persistence
check_replication
check_needed_replicas
check_replication_login
check_commands
check_sentinel
