# Policy for the StatefulSet rabbitmq, with RabbitMQ 3.10 to 4.3, whose queues are quorum queues. Apply it before the StatefulSet.
# Each pod joins the cluster before it accepts clients, gets a replica of each queue, and leaves both before a scale-in removes it. When all members
# were down, the one that stopped last starts first. As long as most replicas of a queue have their volumes, no confirmed message is lost.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rabbitmq-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    selector:
      matchLabels:
        app: rabbitmq
    protect:
      quorum: majority
      disruptionBudget: true
    update: {strategy: guarded}
    # RabbitMQ's tools start an Erlang of their own, which takes seconds on a busy machine.
    hooks:
      init:
        script: add.sh
        timeout: 10m
        onFailure: block
      position:
        script: position.sh
        alive: {script: alive.sh}
      restart:
        script: first.sh
        timeout: 2m
      join:
        script: grow.sh
        when: ready
        timeout: 5m
        retries: 10
      # A queue that was declared while this pod was away has no replica here.
      rejoin:
        script: grow.sh
        when: ready
        timeout: 5m
        retries: 10
      # Each queue has to keep its majority without the pod that goes.
      beforeUpdate:
        script: spread.sh
        timeout: 3m
        retries: 2
      leave:
        script: remove.sh
        target: any
        timeout: 5m
        retries: 10
        backoff: 2s
      preStop:
        script: stop.sh
        timeout: 90s
  add.sh: |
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
  alive.sh: |
    #!/bin/bash
    # Whether this pod may start before it is told. With Khepri, as in all clusters since 4.3, members start together, and find the newest data themselves.
    data=$RABBITMQ_MNESIA_BASE/$RABBITMQ_NODENAME
    [ -d "$data" ] && [ ! -e "$data/schema.DAT" ] || timeout 3 bash -c "exec 3<> /dev/tcp/${CLIENT_SERVICE:=rabbitmq-client}/5672"
  position.sh: |
    #!/bin/sh
    # Who stopped last knows of everything that was declared, and saw the fewest members run.
    set -eu
    seen=$RABBITMQ_MNESIA_BASE/$RABBITMQ_NODENAME/nodes_running_at_shutdown
    if [ -e "$seen" ]; then echo "rabbitmq -$(grep -o rabbit@ "$seen" | wc -l)"; else echo none; fi
  first.sh: |
    #!/bin/sh
    # Has RabbitMQ start without the others.
    RABBITMQ_MNESIA_DIR=$RABBITMQ_MNESIA_BASE/$RABBITMQ_NODENAME exec rabbitmqctl force_boot
  grow.sh: |
    #!/bin/sh
    # Gives each queue a replica in this pod. A queue takes one at a time, and the tool may end without an error if another pod was first. Every queue has
    # one when there is nothing left to do.
    set -eu
    for _ in 1 2 3 4 5; do
      added=$(rabbitmq-queues -q grow "$RABBITMQ_NODENAME" all)
      if [ -z "$added" ]; then exit 0; fi
    done
    echo "$added" >&2
    exit 1
  remove.sh: |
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
  spread.sh: |
    #!/bin/sh
    # A queue that was declared while other pods were away may have too few replicas to do without this one.
    set -eu
    if [ "$GUARDIAN_REPLICAS" -lt 3 ] || rabbitmq-diagnostics -q check_if_node_is_quorum_critical; then exit; fi
    for member in "$GUARDIAN_POD" $GUARDIAN_PEERS; do
      rabbitmq-queues -q grow "rabbit@${member%%.*}.${RABBITMQ_NODENAME#*.}" all
    done
    exec rabbitmq-upgrade -q -t 60 await_online_quorum_plus_one
  stop.sh: |
    #!/bin/sh
    # Each queue has to keep its majority without this pod.
    set -eu
    case $GUARDIAN_REASON in
      Update | Drain) [ "$GUARDIAN_REPLICAS" -lt 3 ] || rabbitmq-upgrade -q -t 60 await_online_quorum_plus_one;;
    esac
