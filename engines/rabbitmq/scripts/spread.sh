#!/bin/sh
# A queue that was declared while other pods were away may have too few replicas to do without this one.
set -eu
if [ "$GUARDIAN_REPLICAS" -lt 3 ] || rabbitmq-diagnostics -q check_if_node_is_quorum_critical; then exit; fi
for member in "$GUARDIAN_POD" $GUARDIAN_PEERS; do
  rabbitmq-queues -q grow "rabbit@${member%%.*}.${RABBITMQ_NODENAME#*.}" all
done
exec rabbitmq-upgrade -q -t 60 await_online_quorum_plus_one
