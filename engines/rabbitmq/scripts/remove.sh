#!/bin/sh
# Removes the node that leaves. This runs in any other member. Its replicas go first, while they can still vote for their removal.
set -eu
. ./client.sh
. ./members.sh

leaving=$(node_of "$GUARDIAN_ABOUT")

remove_replicas "$RABBITMQ_NODENAME" "$leaving" ||
  fail "Quorum queues still have replicas on $leaving, for the reason above. Each needs a majority of its replicas, and one on another node."
# Only a stopped node can be forgotten. This fails if its pod does not run.
rabbitmqctl -q -n "$leaving" stop_app || echo "$leaving could not be stopped. It may be down already."
forget_node "$RABBITMQ_NODENAME" "$leaving" || fail "The cluster has not confirmed that $leaving is no longer a member. See: rabbitmqctl cluster_status"
