#!/bin/bash
# Has this pod join the cluster, unless its volume belongs to a member already.
set -eu
data=$RABBITMQ_MNESIA_BASE
answers() { timeout 3 bash -c "exec 3<> /dev/tcp/$1/5672" 2> /dev/null; }
# With a volume that was restored from a snapshot, it would have forgotten what it has acknowledged.
is_outdated() { [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ] && answers "${CLIENT_SERVICE:=rabbitmq-client}"; }
if [ "$GUARDIAN_DATA" = left ] || is_outdated; then rm -rf "$data"; fi
if [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/unknown ] && [ ! -e "$data/$RABBITMQ_NODENAME" ]; then
  echo "this is a copy of the data of $(ls "$data"): RabbitMQ reads it only under that name, so restore it in another cluster" >&2
  exit 1
fi
if [ -d "$data" ]; then exit 0; fi
if [ "$GUARDIAN_CLUSTER" = new ] && [ "$GUARDIAN_ORDINAL" = 0 ]; then exit 0; fi
# Without a controller, nobody knows the others. The kubelet runs this again.
: "${GUARDIAN_PEERS:?the other members are not known yet}"
# A member whose volume is lost never comes back. Its replicas go first: an empty one that is taken for the old one could outvote a message away.
forget() {
  for peer in $GUARDIAN_PEERS; do
    if ! answers "$peer"; then continue; fi
    member=rabbit@${peer%%.*}.${RABBITMQ_NODENAME#*.}
    # Repeated until nothing is left to do. `rabbitmq-queues shrink` does the same, but since 4.3 only for members that run. It needs most of the other
    # replicas: if their volumes are lost too, so are the messages, and you have to delete these queues.
    removed=$(rabbitmqctl -q -n "$member" eval "rabbit_quorum_queue:shrink_all('$RABBITMQ_NODENAME').") || return 1
    if [ "$removed" = "[]" ]; then return; fi
    echo "$removed"
    return 1
  done
  return 1
}
# It joins before clients can reach it. With fewer retries, it would become a cluster of its own if the other member had stopped by now.
export RABBITMQ_MNESIA_BASE="$data.new" RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 RABBITMQ_ENABLED_PLUGINS_FILE=/dev/null
add() {
  rabbitmqctl -q -n "$member" forget_cluster_node "$RABBITMQ_NODENAME" || true
  export RABBITMQ_SERVER_START_ARGS="-rabbit cluster_nodes ['$RABBITMQ_NODENAME','$member'] cluster_formation [{discovery_retry_limit,1000000}]"
  rm -rf "$data.new"
  rabbitmq-server > /tmp/rabbitmq.log 2>&1 &
  until answers 127.0.0.1; do
    if ! kill -0 $! 2> /dev/null; then cat /tmp/rabbitmq.log >&2; return 1; fi
    sleep 1
  done
}
# RabbitMQ may give up if another pod joins at the same time.
until forget && add; do sleep 1; done
kill $!
wait $! || true
mv "$data.new" "$data"
