# Policy for the StatefulSet rabbitmq, with RabbitMQ 3.10 to 4.3, whose queues are quorum queues. Apply it before the StatefulSet.
# Each pod joins the cluster before it accepts clients, gets a replica of each queue, and leaves both before a scale-in removes it. When all members
# were down, the one that stopped last starts first. As long as most replicas of a queue have their volumes, no confirmed message is lost.
# The policy has no `writes` check, because RabbitMQ's tools are too slow for one: watch memory and disk alarms in RabbitMQ's own metrics.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rabbitmq-policy
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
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
      # A member is back when its replicas have caught up. A queue that was declared while this pod was away has no replica here yet.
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
    drill:
      write: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  add.sh: |
    #!/bin/bash
    # Prepares the data folder before RabbitMQ starts. A member keeps its data, the first pod of a new cluster starts alone, and every other pod joins.
    # Data is deleted only after the cluster has confirmed that no quorum queue has a replica in this pod any more.
    set -eu
    amqp_port=5672
    # RabbitMQ keeps the data of a node under its name.
    node_folder=${RABBITMQ_MNESIA_DIR:-${RABBITMQ_MNESIA_BASE%/}/$RABBITMQ_NODENAME}

    fail() {
      echo "$*" >&2
      exit 1
    }

    # has_files FOLDER
    has_files() {
      for file in "$1"/*; do
        if [ -e "$file" ] && [ "$file" != "$1/lost+found" ]; then return 0; fi
      done
      return 1
    }

    has_data() {
      has_files "$node_folder"
    }

    # accepts_clients HOST tries the AMQP port, which opens at the end of a node's boot. RabbitMQ's tools would take seconds.
    accepts_clients() {
      timeout 3 bash -c "exec 3<> /dev/tcp/$1/$amqp_port" 2> /dev/null
    }

    # node_of POD prints the node name of a pod, given by its name or its DNS name.
    node_of() {
      echo "${RABBITMQ_NODENAME%%@*}@${1%%.*}.${RABBITMQ_NODENAME#*.}"
    }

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
  alive.sh: |
    #!/bin/bash
    # Succeeds if this pod may start before the guardian tells it to.
    set -eu
    amqp_port=5672
    # RabbitMQ keeps the data of a node under its name.
    node_folder=${RABBITMQ_MNESIA_DIR:-${RABBITMQ_MNESIA_BASE%/}/$RABBITMQ_NODENAME}

    # has_files FOLDER
    has_files() {
      for file in "$1"/*; do
        if [ -e "$file" ] && [ "$file" != "$1/lost+found" ]; then return 0; fi
      done
      return 1
    }

    has_data() {
      has_files "$node_folder"
    }

    # The other metadata store is Khepri, which all clusters have since RabbitMQ 4.3.
    uses_mnesia() {
      [ -e "$node_folder/schema.DAT" ]
    }

    # accepts_clients HOST tries the AMQP port, which opens at the end of a node's boot. RabbitMQ's tools would take seconds.
    accepts_clients() {
      timeout 3 bash -c "exec 3<> /dev/tcp/$1/$amqp_port" 2> /dev/null
    }

    : "${CLIENT_SERVICE:=rabbitmq-client}"

    # With Khepri, the members start together, and find the newest data themselves.
    if has_data && ! uses_mnesia; then exit 0; fi
    accepts_clients "$CLIENT_SERVICE"
  position.sh: |
    #!/bin/sh
    # Prints how new the metadata of this node is. The node that stopped last knows everything that was declared, and it saw the fewest nodes running.
    # A node that should have data and cannot tell fails, so that it counts as missing and not as empty.
    set -eu
    amqp_port=5672
    # RabbitMQ keeps the data of a node under its name.
    node_folder=${RABBITMQ_MNESIA_DIR:-${RABBITMQ_MNESIA_BASE%/}/$RABBITMQ_NODENAME}

    fail() {
      echo "$*" >&2
      exit 1
    }

    # has_files FOLDER
    has_files() {
      for file in "$1"/*; do
        if [ -e "$file" ] && [ "$file" != "$1/lost+found" ]; then return 0; fi
      done
      return 1
    }

    has_data() {
      has_files "$node_folder"
    }

    # The other metadata store is Khepri, which all clusters have since RabbitMQ 4.3.
    uses_mnesia() {
      [ -e "$node_folder/schema.DAT" ]
    }

    running=$node_folder/nodes_running_at_shutdown

    # The file has an Erlang list of node names. A power cut can leave it empty.
    if grep -qs ']' "$running"; then
      echo "rabbitmq -$(grep -o @ "$running" | wc -l)"
    elif uses_mnesia; then
      fail "$running is missing or incomplete, so it is unknown when this node stopped. Check the volume and its permissions."
    elif [ "$GUARDIAN_DATA" = member ] && ! has_data && [ ! -d "${RABBITMQ_MNESIA_BASE%/}.new" ]; then
      fail "$node_folder is empty or missing, although this volume should hold the data of a member. Check RABBITMQ_MNESIA_BASE and the volume mount."
    else
      # It has no data, or it uses Khepri and starts without being chosen.
      echo none
    fi
  first.sh: |
    #!/bin/sh
    # Lets the node with the newest metadata boot without waiting for the others.
    set -eu
    amqp_port=5672
    # RabbitMQ keeps the data of a node under its name.
    node_folder=${RABBITMQ_MNESIA_DIR:-${RABBITMQ_MNESIA_BASE%/}/$RABBITMQ_NODENAME}

    fail() {
      echo "$*" >&2
      exit 1
    }

    # has_files FOLDER
    has_files() {
      for file in "$1"/*; do
        if [ -e "$file" ] && [ "$file" != "$1/lost+found" ]; then return 0; fi
      done
      return 1
    }

    has_data() {
      has_files "$node_folder"
    }

    has_data || fail "$node_folder is empty or missing, so this node cannot start the cluster. Check RABBITMQ_MNESIA_BASE and the volume mount."
    RABBITMQ_MNESIA_DIR=$node_folder rabbitmqctl force_boot
  grow.sh: |
    #!/bin/sh
    # Succeeds once this node is clustered with the others, and has a replica of each quorum queue that has caught up with the queue's leader.
    set -eu
    amqp_port=5672
    # RabbitMQ keeps the data of a node under its name.
    node_folder=${RABBITMQ_MNESIA_DIR:-${RABBITMQ_MNESIA_BASE%/}/$RABBITMQ_NODENAME}

    fail() {
      echo "$*" >&2
      exit 1
    }

    # node_of POD prints the node name of a pod, given by its name or its DNS name.
    node_of() {
      echo "${RABBITMQ_NODENAME%%@*}@${1%%.*}.${RABBITMQ_NODENAME#*.}"
    }

    # A queue accepts one new replica at a time, and the tool can end without an error if another pod was first. It prints nothing once every queue has
    # a replica here.
    add_missing_replicas() {
      for _ in 1 2 3 4 5; do
        added=$(rabbitmq-queues -q grow "$RABBITMQ_NODENAME" all)
        if [ -z "$added" ]; then return; fi
      done
      echo "$added" >&2
      fail "The queues above have not accepted a replica in $GUARDIAN_POD. Each needs a majority of its replicas: rabbitmq-queues quorum_status QUEUE"
    }

    # Prints `ok`, `not_clustered`, or the first queue whose replica does not reach, within 30 s, the Raft index that its leader has applied.
    replication_state() {
      ready_nodes=
      for peer in $GUARDIAN_READY_PEERS; do ready_nodes="${ready_nodes:+$ready_nodes,}'$(node_of "$peer")'"; done
      rabbitmqctl -q eval "%% The state of replication
        Applied = fun(Query, Replica) ->
          case catch ra:Query(Replica, {rabbit_fifo, query_messages_total, []}, 5000) of
            {ok, {{Index, _Term}, _}, _} -> Index;
            _ -> unknown
          end
        end,
        Reaches = fun Reaches(Replica, Wanted, Deadline) ->
          Target = case Wanted of unknown -> Applied(leader_query, Replica); _ -> Wanted end,
          Own = Applied(local_query, Replica),
          HasReached = is_integer(Target) andalso is_integer(Own) andalso Own >= Target,
          HasReached orelse (erlang:monotonic_time(second) < Deadline andalso timer:sleep(200) =:= ok andalso Reaches(Replica, Target, Deadline))
        end,
        HasCaughtUp = fun(Queue) ->
          {RaftName, _} = amqqueue:get_pid(Queue),
          Reaches({RaftName, node()}, unknown, erlang:monotonic_time(second) + 30)
        end,
        Ready = [$ready_nodes],
        IsClustered = Ready =:= [] orelse lists:any(fun(Node) -> lists:member(Node, rabbit_nodes:all()) end, Ready),
        Queues = [Queue || Queue <- rabbit_amqqueue:list(), amqqueue:get_type(Queue) =:= rabbit_quorum_queue],
        case IsClustered andalso lists:dropwhile(HasCaughtUp, Queues) of
          false -> not_clustered;
          [] -> ok;
          [Behind | _] -> amqqueue:get_name(Behind)
        end."
    }

    add_missing_replicas
    state=$(replication_state)
    case $state in
      ok) ;;
      not_clustered) fail "$RABBITMQ_NODENAME is not in the same cluster as the ready pods $GUARDIAN_READY_PEERS. Compare rabbitmqctl cluster_status in them.";;
      *) fail "The replica of $state in $GUARDIAN_POD has no leader, or is still catching up. See: rabbitmq-queues quorum_status QUEUE";;
    esac
  remove.sh: |
    #!/bin/sh
    # Removes the node that leaves. This runs in any other member. Its replicas go first, while they can still vote for their removal.
    set -eu
    amqp_port=5672
    # RabbitMQ keeps the data of a node under its name.
    node_folder=${RABBITMQ_MNESIA_DIR:-${RABBITMQ_MNESIA_BASE%/}/$RABBITMQ_NODENAME}

    fail() {
      echo "$*" >&2
      exit 1
    }

    # node_of POD prints the node name of a pod, given by its name or its DNS name.
    node_of() {
      echo "${RABBITMQ_NODENAME%%@*}@${1%%.*}.${RABBITMQ_NODENAME#*.}"
    }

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

    leaving=$(node_of "$GUARDIAN_ABOUT")

    remove_replicas "$RABBITMQ_NODENAME" "$leaving" ||
      fail "Quorum queues still have replicas on $leaving, for the reason above. Each needs a majority of its replicas, and one on another node."
    # Only a stopped node can be forgotten. This fails if its pod does not run.
    rabbitmqctl -q -n "$leaving" stop_app || echo "$leaving could not be stopped. It may be down already."
    forget_node "$RABBITMQ_NODENAME" "$leaving" || fail "The cluster has not confirmed that $leaving is no longer a member. See: rabbitmqctl cluster_status"
  spread.sh: |
    #!/bin/sh
    # Makes sure that each quorum queue keeps its majority while this pod is updated. A queue that was declared while other pods were away may have too
    # few replicas for that.
    set -eu
    amqp_port=5672
    # RabbitMQ keeps the data of a node under its name.
    node_folder=${RABBITMQ_MNESIA_DIR:-${RABBITMQ_MNESIA_BASE%/}/$RABBITMQ_NODENAME}

    fail() {
      echo "$*" >&2
      exit 1
    }

    # node_of POD prints the node name of a pod, given by its name or its DNS name.
    node_of() {
      echo "${RABBITMQ_NODENAME%%@*}@${1%%.*}.${RABBITMQ_NODENAME#*.}"
    }

    # With fewer than three nodes, no queue can do without one.
    if [ "$GUARDIAN_REPLICAS" -lt 3 ] || rabbitmq-diagnostics -q check_if_node_is_quorum_critical; then exit 0; fi
    for pod in "$GUARDIAN_POD" $GUARDIAN_PEERS; do
      rabbitmq-queues -q grow "$(node_of "$pod")" all
    done
    rabbitmq-upgrade -q -t 60 await_online_quorum_plus_one ||
      fail "A quorum queue would lose its majority without $GUARDIAN_POD. To list such queues, run there: rabbitmq-diagnostics check_if_node_is_quorum_critical"
  stop.sh: |
    #!/bin/sh
    # Each queue has to keep its majority without this pod.
    set -eu
    case $GUARDIAN_REASON in
      Update | Drain) [ "$GUARDIAN_REPLICAS" -lt 3 ] || rabbitmq-upgrade -q -t 60 await_online_quorum_plus_one;;
    esac
  drill.sh: |
    #!/bin/bash
    # The commands of `guardian drill`, which runs them only in its own copy of the database. The client needs the management plugin,
    # and logs in as the default user.
    set -euo pipefail

    # post PATH JSON prints the response of the management API.
    post() {
      local user login
      user=${RABBITMQ_DEFAULT_USER:-$({ cat /etc/rabbitmq/rabbitmq.conf /etc/rabbitmq/conf.d/*.conf 2> /dev/null || true; } | sed -n 's/^default_user *= *//p' | tail -n 1)}
      login=$(printf %s "${user:-guest}:${RABBITMQ_DEFAULT_PASS:-guest}" | base64 | tr -d '\n')
      exec 3<> "/dev/tcp/$GUARDIAN_HOST/15672" || return
      printf 'POST /api/%s HTTP/1.0\r\nAuthorization: Basic %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s' "$1" "$login" ${#2} "$2" >&3
      cat <&3
    }

    # Each `list` returns all messages to the queue, and RabbitMQ 4 would drop them after 20 deliveries.
    queue() {
      printf '{"name": "%s", "vhost": "/", "durable": true, "auto_delete": false, "arguments": {"x-queue-type": "quorum", "x-delivery-limit": 1000000}}' "$1"
    }

    connect='
      {ok, Connection} = amqp_connection:start({amqp_params_direct, none, none, <<"/">>, node(), none, []}),
      {ok, Channel} = amqp_connection:open_channel(Connection),
      Record = fun([Name | Fields]) -> list_to_tuple([list_to_atom(Name) | Fields]) end,'
    numbers='{list_to_atom("%2F_guardian-drill"), node()}'

    case $GUARDIAN_HOOK in
    drill.write)
      # The response comes after the publisher confirm.
      response=$(post exchanges/%2F/amq.default/publish '{"routing_key": "guardian-drill", "properties": {}, "payload": "'"$GUARDIAN_NUMBER"'", "payload_encoding": "string"}')
      case $response in
      *'"routed":true'*) exit;;
      # Both queues are declared here, because Mnesia cannot do that while a node lags.
      *'"routed":false'*) post definitions "{\"queues\": [$(queue guardian-filler), $(queue guardian-drill)]}" > /dev/null;;
      esac
      echo "${response##*$'\n'}" >&2
      exit 1;;
    drill.list)
      # A consumer gets what the replica of its own node has. All messages go back to the queue when it disconnects. It runs in the server and
      # outlives this command, so it must disconnect after an error too, or no later `list` would get those messages.
      rabbitmqctl -q eval "$connect"'
        amqp_channel:call(Channel, Record(["basic.qos", 0, 65535, false])),
        amqp_channel:subscribe(Channel, Record(["basic.consume", 0, <<"guardian-drill">>, <<>>, false, false, false, false, []]), self()),
        Numbers = try
          {ok, {_, Total}, _} = ra:leader_query('"$numbers"', {rabbit_fifo, query_messages_total, []}),
          [receive {_, {amqp_msg, _, Number}} -> [Number, 10] after 10000 -> error(a_message_has_not_arrived) end || _ <- lists:seq(1, Total)]
        after
          amqp_connection:close(Connection)
        end,
        io:put_chars(Numbers).';;
    drill.members)
      # This fails while the nodes of the cluster differ from those of the queue.
      rabbitmqctl -q eval '
        {ok, Replicas, _} = ra:members('"$numbers"'),
        Members = lists:sort([Node || {_, Node} <- Replicas]),
        Members = lists:sort(rabbit_nodes:all()).' | grep -o '@[^.]*';;
    drill.fill)
      rabbitmqctl -q eval "$connect"'
        amqp_channel:call(Channel, Record(["confirm.select", false])),
        Publish = Record(["basic.publish", 0, <<>>, <<"guardian-filler">>, false, false]),
        Properties = Record(["P_basic" | lists:duplicate(14, undefined)]),
        [begin
          ok = amqp_channel:call(Channel, Publish, {amqp_msg, Properties, crypto:strong_rand_bytes(1000000)}),
          true = amqp_channel:wait_for_confirms(Channel, 20)
        end || _ <- lists:seq(1, '"$GUARDIAN_MEGABYTES"')],
        amqp_connection:close(Connection).';;
    esac
