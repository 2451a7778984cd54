# shellcheck shell=sh

# membership ASKED_NODE NODE prints `true` if the cluster of the first node lists the second one, and `false` if it does not. A node that cannot
# read the member list returns an empty one, so this fails unless the list has the asked node itself.
membership() {
  rabbitmqctl -q -n "$1" eval "Members = rabbit_nodes:all(), true = lists:member(node(), Members), lists:member('$2', Members)."
}

# remove_replicas ASKED_NODE NODE succeeds once no quorum queue has a replica on the second node. Each removal needs a majority of that queue's
# replicas. `rabbitmq-queues shrink` does the same, but since RabbitMQ 4.3 only for nodes that run.
remove_replicas() {
  # The result has an entry for each queue that still had a replica there.
  for _ in 1 2 3 4 5; do
    result=$(rabbitmqctl -q -n "$1" eval "rabbit_quorum_queue:shrink_all('$2').") || return 1
    if [ "$result" = "[]" ]; then return 0; fi
  done
  echo "$result" >&2
  return 1
}

# forget_node ASKED_NODE NODE succeeds once the cluster no longer lists the second node. The command also fails for a node that is no member.
forget_node() {
  rabbitmqctl -q -n "$1" forget_cluster_node "$2" || [ "$(membership "$1" "$2")" = false ]
}
