# shellcheck shell=bash
# shellcheck disable=SC2016,SC2154 # awk reads the quoted programs, and broker.sh includes the files that set the variables.
# The hooks `leave` and `afterLeave`.

# Runs one of Kafka's tools, which would otherwise inherit the heap size and the ports of the server.
kafka_tool() {
  env -u JMX_PORT -u KAFKA_OPTS KAFKA_HEAP_OPTS=-Xmx128m PATH="$PATH:/opt/kafka/bin" LOG_DIR=/guardian/kafka-logs \
    "$@" --bootstrap-server "127.0.0.1:$port"
}

# While a partition moves, it has both its old and its new replicas, so no plan can be made for it.
await_reassignments() {
  local moving
  while true; do
    moving=$(kafka_tool kafka-reassign-partitions.sh --list) || fail "$moving"$'\n'"kafka-reassign-partitions.sh --list has failed."
    if [[ $moving == *"No partition reassignments"* ]]; then return; fi
    report "Waiting for partitions to move. kafka-reassign-partitions.sh --list shows them."
    sleep 10
  done
}

# plan_reassignment METADATA ID prints the JSON that moves each replica of that broker, or nothing if it has none.
# The target is a broker that runs, if possible in a rack that the partition does not use yet, and among those the one with the fewest replicas.
plan_reassignment() {
  select_from "$1" '
    function shares_rack(broker, list,  ids, i) {
      for (i = split(list, ids, ",") - 1; i > 1; i--) if (ids[i] != leaving && rack[broker] != "" && rack[ids[i]] == rack[broker]) return 1
      return 0
    }
    function best_target(list,  broker, cost, best, lowest) {
      best = -1
      for (broker = first + 0; broker < leaving + 0; broker++) {
        if (has(list, broker)) continue
        cost = (2 * !runs[broker] + shares_rack(broker, list)) * 10000000 + load[broker]
        if (best < 0 || cost < lowest) { best = broker; lowest = cost }
      }
      return best
    }
    $1 == "broker" { runs[$2] = 1; rack[$2] = $4 }
    is_partition {
      for (i = split(replicas, ids, ",") - 1; i > 1; i--) load[ids[i]]++
      if (has(replicas, leaving)) moves[++total] = $0
    }
    END {
      for (n = 1; n <= total; n++) {
        split(moves[n], move, " "); list = move[5]; target = best_target(list)
        if (target < 0) {
          print "The topic " move[2] " has more replicas than brokers stay. Lower its replication factor, or take the scale-in back." > "/dev/stderr"
          exit 1
        }
        load[target]++
        sub("," leaving ",", "," target ",", list)
        printf "%s", (n == 1 ? "{\"version\":1,\"partitions\":[" : ",")
        printf "{\"topic\":\"%s\",\"partition\":%d,\"replicas\":[%s]}", move[2], move[3], substr(list, 2, length(list) - 2)
      }
      if (total) print "]}"
    }' -v leaving="$2" -v first="${GUARDIAN_FIRST_ORDINAL:-0}"
}

# A topic that is created meanwhile may get a replica on the leaving broker, so this plans again until none is left.
move_replicas_away() {
  local cluster plan=/guardian/kafka-reassignment.json
  await_own_broker
  while true; do
    await_reassignments
    # The broker learns of a finished move a moment after the controller.
    sleep 1
    cluster=$(metadata 127.0.0.1) || fail "The broker in $GUARDIAN_POD did not send its list of partitions."
    plan_reassignment "$cluster" "$1" > "$plan"
    if [ ! -s "$plan" ]; then return; fi
    kafka_tool kafka-reassign-partitions.sh --execute --additional --reassignment-json-file "$plan"
  done
}

# An earlier attempt may have succeeded. Kafka 3 and 4 say that in different words.
unregister_broker() {
  local output
  await_own_broker
  if ! output=$(kafka_tool kafka-cluster.sh unregister --id "$1" 2>&1); then
    [[ $output == *"not registered"* || $output == *BrokerIdNotRegistered* ]] || fail "$output"
  fi
  echo "Broker $1 is no longer registered."
}
