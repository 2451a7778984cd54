#!/bin/bash
# shellcheck disable=SC2016 # awk reads the quoted programs.
# Tests what the policy assumes, for `guardian check`. It changes nothing.
set -euo pipefail
. ./client.sh
. ../../shared/findings.sh
# shellcheck disable=SC2034 # connection.sh reads the variable.
may_write=false

check_storage() {
  local folder
  for folder in "${log_folders[@]}"; do check_volume "The data" "$folder"; done
  if [ "$metadata_folder" != "${log_folders[0]}" ]; then check_volume "The metadata log" "$metadata_folder"; fi
}

check_partitions() {
  local lacking single
  lacking=$(query 'is_under_replicated { found = name } END { print found }')
  single=$(query 'is_partition && replicas == "," me "," { found = name } END { print found }')
  if [ -n "$lacking" ]; then
    warning "Partitions such as $lacking are under-replicated. An update waits until their replicas are in sync, or were reassigned. [under-replicated]"
  else
    ok "All replicas of all partitions are in sync."
  fi
  if [[ -n $single && $GUARDIAN_REPLICAS -gt 1 ]]; then
    warning "Partitions such as $single have their only replica here, and are offline while this pod restarts. Raise their replication factor. [too-few-copies]"
  fi
}

check_broker() {
  read_metadata || last_error "$(explain $?) [not-checked]"
  ok "The hooks reach the broker $node_id on the listener $listener${user:+, as the user $user}."
  check_partitions
  if topics_are_hidden; then error "$hidden_topics [not-checked]"; fi
}

find_server || last_error "No Kafka server with a readable configuration runs in this container. Set \`container\` in the policy to the one with the server. [not-checked]"
check_storage
choose_listener || last_error "$no_listener [not-checked]"
end_if_jks_is_unconverted
if is_broker; then check_broker; fi
if ! uses_kraft; then
  warning "This broker uses ZooKeeper, so the policy does not know which broker is the controller, and does not update that one last. [not-checked]"
elif describe_quorum > /dev/null; then
  ok "The KRaft controllers have a leader."
else
  error "No leader of the KRaft controllers answers. Bring back the controllers that are down before you restart any.$(tls_advice) [no-quorum]"
fi
