#!/bin/sh
# Makes sure that each quorum queue keeps its majority while this pod is updated. A queue that was declared while other pods were away may have too
# few replicas for that.
set -eu
. ./client.sh

# With fewer than three nodes, no queue can do without one.
if [ "$GUARDIAN_REPLICAS" -lt 3 ] || rabbitmq-diagnostics -q check_if_node_is_quorum_critical; then exit 0; fi
for pod in "$GUARDIAN_POD" $GUARDIAN_PEERS; do
  rabbitmq-queues -q grow "$(node_of "$pod")" all
done
rabbitmq-upgrade -q -t 60 await_online_quorum_plus_one ||
  fail "A quorum queue would lose its majority without $GUARDIAN_POD. To list such queues, run there: rabbitmq-diagnostics check_if_node_is_quorum_critical"
