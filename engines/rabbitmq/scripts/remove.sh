#!/bin/sh
# Any member can remove the one that goes. Its replicas go first, while they can still vote for that. None is left when there is nothing left to do.
set -eu
leaving=rabbit@$GUARDIAN_ABOUT.${RABBITMQ_NODENAME#*.}
for _ in 1 2 3 4 5; do
  removed=$(rabbitmqctl -q eval "rabbit_quorum_queue:shrink_all('$leaving').")
  if [ "$removed" = "[]" ]; then break; fi
done
if [ "$removed" != "[]" ]; then echo "$removed" >&2; exit 1; fi
rabbitmqctl -q -n "$leaving" stop_app || true
rabbitmqctl -q forget_cluster_node "$leaving" || ! rabbitmqctl -q cluster_status | grep "$leaving"
