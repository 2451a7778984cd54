#!/bin/bash
# shellcheck disable=SC2016 # awk reads the quoted programs.
# All hooks, the role and the metric. The last lines choose among them.
set -euo pipefail

. ./client.sh

. ./checks.sh

. ./init.sh

. ./leave.sh

print_role() {
  local quorum leader epoch
  quorum=$(controller_quorum) || fail "The broker does not answer on port $port, or reaches no KRaft controller."
  read -r quorum leader epoch < <(echo "$quorum")
  if [ "$quorum $leader" = "leader $GUARDIAN_ORDINAL" ]; then echo "controller $epoch"; else echo broker; fi
}

count_under_replicated() {
  local cluster
  inspect_broker 127.0.0.1 || fail "The broker does not answer on port $port."
  cluster=$(metadata 127.0.0.1)
  select_from "$cluster" 'is_under_replicated { total++ } END { print total + 0 }'
}

# Waits until an awk program finds nothing to put into `obstacle` in the metadata of this broker.
await_no_obstacle() {
  local cluster obstacle
  await_own_broker
  while true; do
    obstacle="the broker does not answer on port $port"
    if cluster=$(metadata 127.0.0.1); then obstacle=$(select_from "$cluster" "$1"$'\n''END { print obstacle }'); fi
    if [ -z "$obstacle" ]; then return; fi
    report "Waiting, because $obstacle."
    sleep 1
  done
}

await_own_replicas() {
  await_no_obstacle '
    $1 == "broker" && $2 == me { is_registered = 1 }
    is_partition && has(replicas, me) && !has(in_sync, me) { obstacle = "this broker is not in sync with " name }
    END { if (!is_registered) obstacle = "the controller has not admitted a broker with node.id=" me }'
}

await_all_replicas() {
  await_no_obstacle 'is_under_replicated { obstacle = name " is under-replicated" }'
}

lower_ordinal_is_stopping() {
  [ -e /guardian/members.json ] &&
    awk -F'[:,]' -v me="$GUARDIAN_ORDINAL" '/"state":"stopping"/ && $2 < me + 0 { found = 1 } END { exit !found }' /guardian/members.json
}

# Pods that are deleted together stop one after the other, each when its partitions have all their other replicas.
await_turn_to_stop() {
  local cluster needed_by
  case $GUARDIAN_REASON in Shutdown | ScaleIn) return;; esac
  require_own_node_id
  # A broker that does not answer serves no partition, and may stop.
  inspect_broker 127.0.0.1 || return 0
  # The list of members is a moment late.
  sleep 2
  while cluster=$(metadata 127.0.0.1); do
    needed_by=$(select_from "$cluster" 'is_under_replicated && has(in_sync, me) { found = name } END { print found }')
    if [ -n "$needed_by" ]; then
      report "Waiting, because $needed_by is under-replicated."
    elif lower_ordinal_is_stopping; then
      report "Waiting, because a broker with a lower ordinal stops first."
    else
      return 0
    fi
    sleep 1
  done
}

case $GUARDIAN_HOOK in
  role) print_role;;
  metrics.*) count_under_replicated;;
  init) prepare_volume;;
  join | rejoin) await_own_replicas;;
  beforeUpdate) await_all_replicas;;
  preStop) await_turn_to_stop;;
  leave) move_replicas_away "${GUARDIAN_ABOUT##*-}";;
  afterLeave) unregister_broker "${GUARDIAN_ABOUT##*-}";;
esac
