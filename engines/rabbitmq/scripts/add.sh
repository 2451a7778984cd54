#!/bin/bash
# Prepares the data folder before RabbitMQ starts. A member keeps its data, the first pod of a new cluster starts alone, and every other pod joins.
# Data is deleted only after the cluster has confirmed that no quorum queue has a replica in this pod any more.
set -eu
. ./client.sh
. ./members.sh

data=${RABBITMQ_MNESIA_BASE%/}
# The node joins with this folder. While it exists, this pod has begun to join and has not finished.
joining=$data.new
log=/guardian/rabbitmq-join.log

may_create_the_cluster() {
  [ "$GUARDIAN_ORDINAL" = "${GUARDIAN_FIRST_ORDINAL:-0}" ] && [ -z "$GUARDIAN_READY_PEERS" ]
}

require_a_folder_that_can_be_renamed() {
  if [ -d "$data" ] && [ "$(stat -c %d "$data")" != "$(stat -c %d "$data/..")" ]; then
    fail "RABBITMQ_MNESIA_BASE ($data) is the mount point of the volume, but this policy has to rename that folder. Nothing was changed." \
      "Set it to a folder below the mount point, and move the data of each existing node there while it is stopped."
  fi
  [ -z "${RABBITMQ_MNESIA_DIR:-}" ] || fail "RABBITMQ_MNESIA_DIR is set, but this policy can only add nodes whose data is in $data. Nothing was changed."
}

# The folder is renamed first, so that an interruption leaves no partial data folder.
delete_the_data() {
  rm -rf "$data.old"
  if [ -e "$data" ]; then mv "$data" "$data.old"; fi
  rm -rf "$data.old"
}

# Forgetting a node deletes its replicas and its classic queues, whose data may only be in another folder.
require_that_the_node_may_be_replaced() {
  if [ "$GUARDIAN_DATA" != unknown ] || [ -d "$joining" ]; then return 0; fi
  case $(membership "$seed" "$RABBITMQ_NODENAME") in
    false) return 0;;
    true) fail "$node_folder is empty or missing, but the cluster lists $RABBITMQ_NODENAME, and the guardian cannot tell whether the volume is new." \
      "Nothing was changed. Check RABBITMQ_MNESIA_BASE and the volume mount, and see: guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET";;
    *) return 1;;
  esac
}

# A replica that has lost messages must not vote under its old name: it could elect a leader that lacks confirmed messages. So the replicas of this
# pod are removed first. The node that has done so is left in `seed`.
remove_own_replicas() {
  local peer
  obstacle="No other node accepts connections on port $amqp_port. Look at the other pods with: guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET."
  if [ -n "$GUARDIAN_READY_PEERS" ]; then
    obstacle="These pods are ready, but cannot be reached: $GUARDIAN_READY_PEERS. Check that a NetworkPolicy or a service mesh lets init containers"
    obstacle+=" reach them."
  fi
  for peer in $GUARDIAN_PEERS; do
    accepts_clients "$peer" || continue
    seed=$(node_of "$peer")
    if require_that_the_node_may_be_replaced && remove_replicas "$seed" "$RABBITMQ_NODENAME"; then return 0; fi
    obstacle="$seed has not removed the replicas of this pod, for the reason above. Each queue needs a majority of its replicas: bring back the nodes"
    obstacle+=" that are down. A queue that has lost most of its volumes has to be deleted."
  done
  return 1
}

# The node joins while clients cannot reach it. With the default number of retries, it would become a cluster of its own if the seed had stopped.
boot_as_member_of_the_cluster() {
  local server is_member
  RABBITMQ_MNESIA_BASE=$joining RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 RABBITMQ_ENABLED_PLUGINS_FILE=/dev/null \
    RABBITMQ_SERVER_START_ARGS="-rabbit cluster_nodes ['$RABBITMQ_NODENAME','$seed'] cluster_formation [{discovery_retry_limit,1000000}]" \
    rabbitmq-server > "$log" 2>&1 &
  server=$!
  until accepts_clients 127.0.0.1; do
    if ! kill -0 "$server" 2> /dev/null; then
      tail -n 40 "$log" >&2
      return 1
    fi
    sleep 1
  done
  # This is asked while the node runs, because a cluster of two has no majority without it.
  is_member=$(membership "$seed" "$RABBITMQ_NODENAME")
  kill "$server"
  wait "$server" || true
  [ "$is_member" = true ]
}

join_the_cluster() {
  local advice=
  [ -n "$GUARDIAN_PEERS" ] || fail "$GUARDIAN_POD has to join a cluster, but the other members are not known yet. Check that the guardian's" \
    "controller runs, and that the StatefulSet has other pods. The kubelet tries again."
  require_a_folder_that_can_be_renamed
  if [ "$GUARDIAN_DATA" = copy ] && has_data; then
    advice="To start with this restored volume instead, although confirmed messages can be lost, run:"
    advice+=" guardian adopt -n $GUARDIAN_NAMESPACE $GUARDIAN_SET --bootstrapped"
  fi
  echo "Waiting until another node lets $RABBITMQ_NODENAME join."
  wait_until=$((SECONDS + 300))
  # RabbitMQ may give up if another pod joins at the same time, so all steps are repeated.
  while :; do
    if remove_own_replicas; then
      rm -rf "$joining"
      mkdir -p "$joining"
      delete_the_data
      advice=
      if forget_node "$seed" "$RABBITMQ_NODENAME" && boot_as_member_of_the_cluster; then break; fi
      obstacle="$seed has not accepted it as a new member, for the reason above. Check that the version of RabbitMQ fits that of the cluster."
    fi
    [ "$SECONDS" -lt "$wait_until" ] || fail "$GUARDIAN_POD cannot join. $obstacle $advice"
    sleep 1
  done
  mv "$joining" "$data"
}

state=$GUARDIAN_DATA/$GUARDIAN_CLUSTER
if [ "$GUARDIAN_DATA" = left ] || [ "$state" = copy/exists ]; then
  join_the_cluster
elif has_data; then
  echo "$RABBITMQ_NODENAME starts with its data."
elif [ "$state" = new/new ] && may_create_the_cluster; then
  require_a_folder_that_can_be_renamed
elif [ "$GUARDIAN_DATA" = new ]; then
  join_the_cluster
elif [ ! -d "$node_folder" ] && has_files "$data"; then
  fail "$data has no data of $RABBITMQ_NODENAME, but it has: $(cd "$data" && echo *). RabbitMQ reads data only under the node name that wrote it, and" \
    "would start empty. Nothing was changed. Set RABBITMQ_NODENAME back, or restore a copy under its original names in another Kubernetes cluster."
elif [ "$GUARDIAN_DATA" = member ] && [ ! -d "$joining" ]; then
  # With that folder, `guardian adopt` has declared the volume to be a member's while its pod was still joining.
  fail "$node_folder is empty or missing, although this volume should hold the data of a member. RabbitMQ is not started, because it would be empty." \
    "Check RABBITMQ_MNESIA_BASE and the volume mount. If the data is really lost, delete the PVC and the pod $GUARDIAN_POD: it then joins again."
else
  join_the_cluster
fi
