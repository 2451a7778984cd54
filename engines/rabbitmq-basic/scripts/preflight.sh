#!/bin/bash
# Tests what the policy assumes, for `guardian check`. It changes nothing.
set -eu
. ./client.sh
. ../../shared/findings.sh
# shellcheck disable=SC2034 # client.sh reads the variable.
may_write=false

check_cluster() {
  if [[ $member_count = 1 && $GUARDIAN_REPLICAS -gt 1 ]]; then
    warning "This node is a cluster of its own, so the $GUARDIAN_REPLICAS pods do not share their queues. Switch on peer discovery in the chart. [pods-not-clustered]"
  elif [ "$connected_count" != "$member_count" ]; then
    error "This node is connected to $connected_count of $member_count nodes. Bring back the others before you restart any: rabbitmqctl cluster_status [members-missing]"
  elif [ "$member_count" != "$GUARDIAN_REPLICAS" ]; then
    warning "The cluster has $member_count nodes, but the policy protects a majority of $GUARDIAN_REPLICAS pods. See: rabbitmqctl cluster_status [members-differ-from-pods]"
  else
    ok "The cluster has as many nodes as there are pods ($member_count), and all are connected."
  fi
}

check_queues() {
  if ((alarm_count > 0)); then error "A memory or disk alarm blocks all publishers. See: rabbitmq-diagnostics alarms [writes-refused]"; fi
  if ((small_count > 0 && member_count > 1)); then
    warning "$small_count quorum queues have fewer than three replicas, and stop while one of those restarts. Add replicas: rabbitmq-queues grow NODE all [too-few-copies]"
  fi
}

find_server || last_error "No RabbitMQ server runs in this container. Set \`container\` in the policy to the one with the server. [not-checked]"
facts=$(evaluate_anyhow "$quorum_queues"',
  Folder = try rabbit:data_dir() catch error:undef -> rabbit_mnesia:dir() end,
  Counted = ['"$members, $connected, $alarms"', [Queue || Queue <- Queues, length(Replicas(Queue)) < 3]],
  [[[integer_to_list(length(Items)), " "] || Items <- Counted], Folder]') ||
  last_error "RabbitMQ has not booted, or rejects the Erlang cookie in $server_home. See whether this works in the pod: rabbitmqctl status [not-checked]"
read -r member_count connected_count alarm_count small_count data_folder < <(echo "$facts")
ok "The hooks reach the node."
can_use_erl_call ||
  error "The write check and the metrics need erl_call, and nodes that connect without TLS over IPv4. Add \`without: [writes, metrics]\` to the policy. [not-checked]"
check_volume "The data" "$data_folder"
check_cluster
check_queues
