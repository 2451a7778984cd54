# Policy for the StatefulSet kafka, with Kafka 3.9 or 4. Apply it before the StatefulSet.
# The node.id of a pod has to be its ordinal. The first three pods are brokers and controllers, and stay; further ones are brokers only.
# The next broker is updated or drained when no partition lacks a replica. Before a scale-in, partitions are moved away; after a scale-out, move some yourself.
# With ACLs, User:ANONYMOUS needs Describe and DescribeConfigs on all topics and Describe on the cluster; for a scale-in, also Alter on the cluster.
# The hooks read all partitions each second while they wait. For 10,000 partitions, that takes 1 to 2 s of processor time.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kafka-policy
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
        app: kafka
    protect:
      quorum: all-but-one
      disruptionBudget: true
      minReplicas: 3
    members: true
    role: {script: broker.sh}
    writes: {script: writes.sh, every: 10s, timeout: 8s}
    update: {strategy: guarded, last: "role:controller"}
    hooks:
      init: {script: broker.sh, timeout: 5m, onFailure: block}
      join: {script: broker.sh, timeout: 12h}
      rejoin: {script: broker.sh, timeout: 12h}
      beforeUpdate: {script: broker.sh, timeout: 12h}
      preStop: {script: broker.sh, timeout: 3m}
      leave: {script: broker.sh, target: any, timeout: 12h, retries: 5}
      afterLeave: {script: broker.sh, timeout: 2m, retries: 5}
    metrics:
    - name: kafka_under_replicated_partitions
      type: gauge
      help: "Partitions of the cluster with a replica that is not in sync"
      on: "role:controller"
      script: broker.sh
    drill:
      write: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  broker.sh: |
    #!/bin/bash
    # All hooks, the role and the metric. The last lines choose among them.
    set -euo pipefail

    # A small client for Kafka's wire protocol, because each of Kafka's own tools needs seconds to start.
    port=9092
    request_timeout=10
    largest_response=2147483647

    fail() {
      echo "$*" >&2
      exit 1
    }

    # These functions write the types of the protocol.
    put_int16() {
      local bytes
      printf -v bytes '\\x%02x' $(($1 >> 8 & 255)) $(($1 & 255))
      printf '%b' "$bytes"
    }
    put_int32() {
      put_int16 $(($1 >> 16))
      put_int16 "$1"
    }
    put_string() {
      put_int16 ${#1}
      printf '%s' "$1"
    }
    # put_header API_KEY VERSION is followed by the correlation id 1 and no client id.
    put_header() {
      put_int16 "$1"
      put_int16 "$2"
      put_int32 1
      put_int16 -1
    }

    # request HOST COMMAND... sends what the command writes, and prints the bytes of the response as decimal numbers.
    # It ends with 3 if the response is larger than `largest_response`.
    request() {
      local host=$1 size
      shift
      size=$("$@" | wc -c)
      { put_int32 "$size" && "$@"; } | timeout "$request_timeout" bash -c '
        exec 3<> "/dev/tcp/$0/$1" && cat >&3 && read -r a b c d < <(dd bs=1 count=4 <&3 | od -An -tu1) || exit 1
        size=$((a << 24 | b << 16 | c << 8 | d))
        ((size <= $2)) || exit 3
        head -c "$size" <&3 | od -An -v -tu1' "$host" "$port" "$largest_response" 2> /dev/null
    }

    # Functions for awk that read these numbers. If the response ends too early, awk fails.
    decoder='
      function byte() {
        while (field >= NF) { if ((getline) <= 0) exit 1; field = 0 }
        return $(++field) + 0
      }
      function skip(count) { while (count-- > 0) byte() }
      function integer(width,  value) {
        value = byte()
        if (value > 127) value -= 256
        while (--width) value = value * 256 + byte()
        return value
      }
      # Most of a response consists of small 32-bit numbers, so these are read in one step.
      function int32() {
        if (field + 4 > NF || $(field + 1) + $(field + 2) > 0) return integer(4)
        field += 4
        return $(field - 1) * 256 + $field
      }
      function string(  left, text) {
        for (left = integer(2); left > 0; left--) text = text sprintf("%c", byte())
        return text
      }
      function id_list(  left, text) {
        for (left = int32(); left > 0; left--) text = text "," int32()
        return text ","
      }'

    # Metadata, version 4, for the named topics or else for all. It creates no topic.
    put_metadata_request() {
      local topic
      put_header 3 4
      put_int32 $(($# ? $# : -1))
      for topic; do put_string "$topic"; done
      printf '\0'
    }

    # Prints a Metadata response as lines of three kinds. Lists of ids have the form ,0,1,2, and -1 means that there is no leader.
    #   broker ID HOST RACK                              for each broker that is registered and not fenced
    #   topic NAME ERROR_CODE
    #   partition TOPIC NUMBER LEADER REPLICAS IN_SYNC
    decode_metadata() {
      awk "$decoder"'
        BEGIN {
          skip(8)
          for (brokers = int32(); brokers > 0; brokers--) {
            id = int32(); host = string(); skip(4); rack = string()
            gsub(" ", "_", rack)
            print "broker", id, host, rack
          }
          string(); skip(4)
          for (topics = int32(); topics > 0; topics--) {
            error = integer(2); topic = string(); skip(1)
            print "topic", topic, error
            for (partitions = int32(); partitions > 0; partitions--) {
              skip(2); number = int32(); leader = int32(); replicas = id_list(); in_sync = id_list()
              print "partition", topic, number, leader, replicas, in_sync
            }
          }
        }'
    }

    # metadata HOST [TOPIC...]
    metadata() { request "$1" put_metadata_request "${@:2}" | decode_metadata; }

    # select_from METADATA PROGRAM [OPTION...] runs an awk program on the lines of `metadata`, with names for the fields of a partition.
    select_from() {
      printf '%s\n' "$1" | awk -v me="$GUARDIAN_ORDINAL" "${@:3}" '
        function has(list, id) { return index(list, "," id ",") > 0 }
        function count(list,  parts) { return split(list, parts, ",") - 2 }
        { is_partition = $1 == "partition"; topic = $2; name = $2 "-" $3; leader = $4; replicas = $5; in_sync = $6 }
        { is_under_replicated = is_partition && count(in_sync) < count(replicas) }
        '"$2"
    }

    # DescribeQuorum, version 0, for partition 0 of the metadata log.
    put_quorum_request() {
      put_header 55 0
      printf '\0\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0'
    }

    # Prints `leader ID EPOCH` of the KRaft controllers, or `error CODE`. The broker forwards the request, so without a quorum no answer comes.
    controller_quorum() {
      request 127.0.0.1 put_quorum_request | awk "$decoder"'
        BEGIN {
          skip(5); error = integer(2)
          if (!error) { skip(25); error = integer(2) }
          if (error) { print "error", error; exit }
          id = int32(); epoch = int32()
          print "leader", id, epoch
        }'
    }

    # Checks that the hooks ask about the right broker, and that they see all topics.
    data_folder=${DATA_FOLDER:-/var/lib/kafka/data/logs}

    # Prints a message unless it is the same as the previous one.
    report() {
      if [ "$*" != "${last_report:-}" ]; then echo "$*"; fi
      last_report=$*
    }

    has_data() { [ -e "$data_folder/meta.properties" ]; }

    # Prints the topics of which the volume has a partition.
    topics_on_volume() {
      local folder
      for folder in "$data_folder"/*/; do
        if [[ $folder =~ ([a-zA-Z0-9._-]+)-[0-9]+/$ && ${BASH_REMATCH[1]} != __cluster_metadata ]]; then echo "${BASH_REMATCH[1]}"; fi
      done | sort -u
    }

    require_own_node_id() {
      local node_id
      has_data || return 0
      node_id=$(awk -F= '$1 == "node.id" { print $2 }' "$data_folder/meta.properties")
      [ "$node_id" = "$GUARDIAN_ORDINAL" ] ||
        fail "$data_folder/meta.properties has node.id=$node_id, but the ordinal of $GUARDIAN_POD is $GUARDIAN_ORDINAL." \
          "The hooks would act on another broker. Use this policy only where each node.id is the ordinal of its pod."
    }

    # A broker that advertises the name of a pod must have the ordinal of that pod as its id.
    require_ordinals_as_ids() {
      local mismatch
      mismatch=$(select_from "$1" '
        $1 == "broker" && !found && index($3, prefix) == 1 {
          split(substr($3, length(prefix) + 1), labels, ".")
          if (labels[1] ~ "^[0-9]+$" && labels[1] != $2) { print prefix labels[1] " has node.id=" $2; found = 1 }
        }' -v prefix="$GUARDIAN_SET-") || exit
      [ -z "$mismatch" ] ||
        fail "The broker in $mismatch. The hooks would act on another broker. Use this policy only where each node.id is the ordinal of its pod."
    }

    # A list of all topics silently omits those that ACLs hide, but a request for a topic by name gets error 29, TOPIC_AUTHORIZATION_FAILED.
    require_visible_topics() {
      local hidden
      hidden=$(select_from "$1" '$1 == "topic" && $3 == 29 { hidden = topic } END { print hidden }') || exit
      [ -z "$hidden" ] ||
        fail "ACLs hide topics such as $hidden from the hooks, which connect to port $port without a login. Allow them to see all:" \
          "kafka-acls.sh --add --allow-principal User:ANONYMOUS --operation Describe --topic '*'"
    }

    # Returns 1 if the broker at this host does not answer, and ends the script if its answers would mislead the hooks.
    # The topic any-topic need not exist: it shows whether topics are hidden of which this volume has no partition.
    inspect_broker() {
      local answer topics
      mapfile -t topics < <(topics_on_volume)
      answer=$(metadata "$1" any-topic "${topics[@]}") || return 1
      require_ordinals_as_ids "$answer"
      require_visible_topics "$answer"
    }

    await_own_broker() {
      require_own_node_id
      until inspect_broker 127.0.0.1; do
        report "Waiting for the broker to answer on port $port."
        sleep 1
      done
    }

    # The hook `init`. A broker that starts without its data can be elected as a leader, and the other replicas then truncate their logs to match.

    # A person creates this file to start an empty broker although the checks cannot pass.
    consent=/guardian/start-empty

    ordinal_of() {
      local pod=${1%%.*}
      echo "${pod##*-}"
    }

    # Ends the script if Kafka could elect only this broker for a partition that has other replicas. Kafka 3 keeps the last replica in the ISR.
    # With eligible leader replicas, the default since Kafka 4.1, the ISR becomes empty, and the last known leader is elected even without data.
    refuse_if_last_in_sync() {
      local found
      found=$(select_from "$1" '
        is_partition && has(replicas, me) && count(replicas) > 1 && shown < 10 {
          if (in_sync == "," me ",") { print "only this broker was in sync with " name; shown++ }
          if (count(in_sync) == 0) { print "no replica is in sync with " name; shown++ }
        }') || exit
      [ -z "$found" ] || fail "$found"$'\n'"$GUARDIAN_POD does not start, because the other replicas could lose their messages to it." \
        "Start all other brokers, and bring back its volume if you can. Otherwise go on with what the others have:" \
        "kafka-leader-election.sh --bootstrap-server 127.0.0.1:$port --election-type unclean --all-topic-partitions"
    }

    # partition_at_risk METADATA ANSWERING_IDS prints a partition for which no broker that answers is known to be in sync.
    # That matters if this broker still counts as in sync, or if its own log is about to be deleted.
    partition_at_risk() {
      select_from "$1" '
        is_partition && has(replicas, me) && count(replicas) > 1 && (deletes || has(in_sync, me)) && !found {
          for (i = split(answering, ids, " "); i > 0; i--) if (has(in_sync, ids[i])) next
          print name; found = 1
        }' -v answering="$2" -v deletes="$(has_data && echo 1)"
    }

    # Succeeds if the cluster can do without the data of this broker, and leaves its metadata in `cluster`. Otherwise `obstacle` says why not.
    # Each broker that answers is asked, because one that is cut off from the controllers has outdated metadata.
    others_have_the_data() {
      local peer answering=() ids='' partition
      for peer in $GUARDIAN_PEERS; do
        if inspect_broker "$peer"; then
          answering+=("$peer")
          ids+=" $(ordinal_of "$peer")"
        fi
      done
      obstacle="no other broker answers on port $port"
      if [ -n "$GUARDIAN_READY_PEERS" ]; then
        obstacle+=", although some are ready. Check that NetworkPolicies and a service mesh let init containers connect"
      fi
      ((${#answering[@]} > 0)) || return 1
      # Two empty controllers could elect each other, so empty brokers start in the order of their ordinals.
      for peer in $GUARDIAN_NEW_PEERS; do
        obstacle="${peer%%.*} has no data either, and has to start first"
        if (($(ordinal_of "$peer") < GUARDIAN_ORDINAL)) && [[ " ${answering[*]} " != *" $peer "* ]]; then return 1; fi
      done
      for peer in "${answering[@]}"; do
        obstacle="${peer%%.*} did not send its list of partitions"
        cluster=$(metadata "$peer") || return 1
        refuse_if_last_in_sync "$cluster"
        partition=$(partition_at_risk "$cluster" "$ids") || return 1
        obstacle="no broker that answers is in sync with $partition"
        [ -z "$partition" ] || return 1
      done
    }

    await_others() {
      local advice="Its data is unchanged."
      [ -n "$GUARDIAN_PEERS" ] ||
        fail "$GUARDIAN_POD has no current data in $data_folder, and knows no other broker to ask. Check that the guardian's controller runs."
      if [ "$GUARDIAN_CLUSTER" = unknown ]; then
        advice="If this is a new cluster, say so: guardian adopt -n $GUARDIAN_NAMESPACE $GUARDIAN_SET --new"
      elif ! has_data; then
        advice="If the data of the others is lost for good, start it at the risk of losing every message:"
        advice+=" kubectl -n $GUARDIAN_NAMESPACE exec $GUARDIAN_POD -c guardian-init-hook -- touch $consent"
      fi
      until { [ -e "$consent" ] && ! has_data; } || others_have_the_data; do
        # The hook ends before its timeout, so that the reason is its last line.
        ((SECONDS < 240)) || fail "$GUARDIAN_POD cannot start: $obstacle. $advice"
        report "$GUARDIAN_POD waits: $obstacle. $advice"
        sleep 1
      done
    }

    # Empties the data folder, except for partitions that have no other replica.
    delete_outdated_logs() {
      local only_here entry
      only_here=$(select_from "$cluster" 'is_partition && replicas == "," me "," { printf " %s", name }')
      for entry in "$data_folder"/*; do
        case ${entry##*/} in meta.properties | lost+found) continue;; esac
        if [[ "$only_here " == *" ${entry##*/} "* ]]; then
          echo "Keeping ${entry##*/}, because no other broker has this partition."
        else
          rm -rf "$entry"
        fi
      done
      # This file goes last, so that an interrupted attempt is repeated.
      rm -f "$data_folder/meta.properties"
    }

    prepare_volume() {
      if has_data; then
        case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
          left/* | copy/exists)
            require_own_node_id
            await_others
            delete_outdated_logs;;
        esac
        # Any other data is kept. On a volume that counts as new, the broker has run before, and only its `join` has not ended.
        return
      fi
      case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
        new/new) ;;
        member/*)
          fail "$GUARDIAN_POD is a member of the cluster, but $data_folder has no meta.properties, so it does not start." \
            "If log.dirs is another folder, name it in the policy: with: {dataFolder: FOLDER}." \
            "If the data is lost, delete the PVC and the pod, and the broker copies from the others.";;
        *) await_others;;
      esac
    }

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

    print_role() {
      local quorum leader epoch
      quorum=$(controller_quorum) || fail "The broker does not answer on port $port, or reaches no KRaft controller."
      read -r quorum leader epoch < <(echo "$quorum")
      if [ "$quorum $leader" = "leader $GUARDIAN_ORDINAL" ]; then echo "controller $epoch"; else echo broker; fi
    }

    count_under_replicated() {
      local cluster
      inspect_broker 127.0.0.1 || fail "The broker does not answer on port $port."
      cluster=$(metadata 127.0.0.1)
      select_from "$cluster" 'is_under_replicated { total++ } END { print total + 0 }'
    }

    # Waits until an awk program finds nothing to put into `obstacle` in the metadata of this broker.
    await_no_obstacle() {
      local cluster obstacle
      await_own_broker
      while true; do
        obstacle="the broker does not answer on port $port"
        if cluster=$(metadata 127.0.0.1); then obstacle=$(select_from "$cluster" "$1"$'\n''END { print obstacle }'); fi
        if [ -z "$obstacle" ]; then return; fi
        report "Waiting, because $obstacle."
        sleep 1
      done
    }

    await_own_replicas() {
      await_no_obstacle '
        $1 == "broker" && $2 == me { is_registered = 1 }
        is_partition && has(replicas, me) && !has(in_sync, me) { obstacle = "this broker is not in sync with " name }
        END { if (!is_registered) obstacle = "the controller has not admitted a broker with node.id=" me }'
    }

    await_all_replicas() {
      await_no_obstacle 'is_under_replicated { obstacle = name " is under-replicated" }'
    }

    lower_ordinal_is_stopping() {
      [ -e /guardian/members.json ] &&
        awk -F'[:,]' -v me="$GUARDIAN_ORDINAL" '/"state":"stopping"/ && $2 < me + 0 { found = 1 } END { exit !found }' /guardian/members.json
    }

    # Pods that are deleted together stop one after the other, each when its partitions have all their other replicas.
    await_turn_to_stop() {
      local cluster needed_by
      case $GUARDIAN_REASON in Shutdown | ScaleIn) return;; esac
      require_own_node_id
      # A broker that does not answer serves no partition, and may stop.
      inspect_broker 127.0.0.1 || return 0
      # The list of members is a moment late.
      sleep 2
      while cluster=$(metadata 127.0.0.1); do
        needed_by=$(select_from "$cluster" 'is_under_replicated && has(in_sync, me) { found = name } END { print found }')
        if [ -n "$needed_by" ]; then
          report "Waiting, because $needed_by is under-replicated."
        elif lower_ordinal_is_stopping; then
          report "Waiting, because a broker with a lower ordinal stops first."
        else
          return 0
        fi
        sleep 1
      done
    }

    case $GUARDIAN_HOOK in
      role) print_role;;
      metrics.*) count_under_replicated;;
      init) prepare_volume;;
      join | rejoin) await_own_replicas;;
      beforeUpdate) await_all_replicas;;
      preStop) await_turn_to_stop;;
      leave) move_replicas_away "${GUARDIAN_ABOUT##*-}";;
      afterLeave) unregister_broker "${GUARDIAN_ABOUT##*-}";;
    esac
  writes.sh: |
    #!/bin/bash
    # Succeeds if the KRaft controllers have a leader, and each partition has a leader and the in-sync replicas that acks=all needs.
    # It reads metadata and produces no message, so it notices neither a slow disk nor a quota. It skips what ACLs forbid it to read.
    # Beyond about 350 partitions, it checks only the controllers, because reading the list would take too much processor time.
    set -euo pipefail

    # A small client for Kafka's wire protocol, because each of Kafka's own tools needs seconds to start.
    port=9092
    request_timeout=10
    largest_response=2147483647

    fail() {
      echo "$*" >&2
      exit 1
    }

    # These functions write the types of the protocol.
    put_int16() {
      local bytes
      printf -v bytes '\\x%02x' $(($1 >> 8 & 255)) $(($1 & 255))
      printf '%b' "$bytes"
    }
    put_int32() {
      put_int16 $(($1 >> 16))
      put_int16 "$1"
    }
    put_string() {
      put_int16 ${#1}
      printf '%s' "$1"
    }
    # put_header API_KEY VERSION is followed by the correlation id 1 and no client id.
    put_header() {
      put_int16 "$1"
      put_int16 "$2"
      put_int32 1
      put_int16 -1
    }

    # request HOST COMMAND... sends what the command writes, and prints the bytes of the response as decimal numbers.
    # It ends with 3 if the response is larger than `largest_response`.
    request() {
      local host=$1 size
      shift
      size=$("$@" | wc -c)
      { put_int32 "$size" && "$@"; } | timeout "$request_timeout" bash -c '
        exec 3<> "/dev/tcp/$0/$1" && cat >&3 && read -r a b c d < <(dd bs=1 count=4 <&3 | od -An -tu1) || exit 1
        size=$((a << 24 | b << 16 | c << 8 | d))
        ((size <= $2)) || exit 3
        head -c "$size" <&3 | od -An -v -tu1' "$host" "$port" "$largest_response" 2> /dev/null
    }

    # Functions for awk that read these numbers. If the response ends too early, awk fails.
    decoder='
      function byte() {
        while (field >= NF) { if ((getline) <= 0) exit 1; field = 0 }
        return $(++field) + 0
      }
      function skip(count) { while (count-- > 0) byte() }
      function integer(width,  value) {
        value = byte()
        if (value > 127) value -= 256
        while (--width) value = value * 256 + byte()
        return value
      }
      # Most of a response consists of small 32-bit numbers, so these are read in one step.
      function int32() {
        if (field + 4 > NF || $(field + 1) + $(field + 2) > 0) return integer(4)
        field += 4
        return $(field - 1) * 256 + $field
      }
      function string(  left, text) {
        for (left = integer(2); left > 0; left--) text = text sprintf("%c", byte())
        return text
      }
      function id_list(  left, text) {
        for (left = int32(); left > 0; left--) text = text "," int32()
        return text ","
      }'

    # Metadata, version 4, for the named topics or else for all. It creates no topic.
    put_metadata_request() {
      local topic
      put_header 3 4
      put_int32 $(($# ? $# : -1))
      for topic; do put_string "$topic"; done
      printf '\0'
    }

    # Prints a Metadata response as lines of three kinds. Lists of ids have the form ,0,1,2, and -1 means that there is no leader.
    #   broker ID HOST RACK                              for each broker that is registered and not fenced
    #   topic NAME ERROR_CODE
    #   partition TOPIC NUMBER LEADER REPLICAS IN_SYNC
    decode_metadata() {
      awk "$decoder"'
        BEGIN {
          skip(8)
          for (brokers = int32(); brokers > 0; brokers--) {
            id = int32(); host = string(); skip(4); rack = string()
            gsub(" ", "_", rack)
            print "broker", id, host, rack
          }
          string(); skip(4)
          for (topics = int32(); topics > 0; topics--) {
            error = integer(2); topic = string(); skip(1)
            print "topic", topic, error
            for (partitions = int32(); partitions > 0; partitions--) {
              skip(2); number = int32(); leader = int32(); replicas = id_list(); in_sync = id_list()
              print "partition", topic, number, leader, replicas, in_sync
            }
          }
        }'
    }

    # metadata HOST [TOPIC...]
    metadata() { request "$1" put_metadata_request "${@:2}" | decode_metadata; }

    # select_from METADATA PROGRAM [OPTION...] runs an awk program on the lines of `metadata`, with names for the fields of a partition.
    select_from() {
      printf '%s\n' "$1" | awk -v me="$GUARDIAN_ORDINAL" "${@:3}" '
        function has(list, id) { return index(list, "," id ",") > 0 }
        function count(list,  parts) { return split(list, parts, ",") - 2 }
        { is_partition = $1 == "partition"; topic = $2; name = $2 "-" $3; leader = $4; replicas = $5; in_sync = $6 }
        { is_under_replicated = is_partition && count(in_sync) < count(replicas) }
        '"$2"
    }

    # DescribeQuorum, version 0, for partition 0 of the metadata log.
    put_quorum_request() {
      put_header 55 0
      printf '\0\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0'
    }

    # Prints `leader ID EPOCH` of the KRaft controllers, or `error CODE`. The broker forwards the request, so without a quorum no answer comes.
    controller_quorum() {
      request 127.0.0.1 put_quorum_request | awk "$decoder"'
        BEGIN {
          skip(5); error = integer(2)
          if (!error) { skip(25); error = integer(2) }
          if (error) { print "error", error; exit }
          id = int32(); epoch = int32()
          print "leader", id, epoch
        }'
    }

    request_timeout=3
    largest_response=16384

    # DescribeConfigs, version 1, for min.insync.replicas of these topics.
    put_config_request() {
      local topic
      put_header 32 1
      put_int32 $#
      for topic; do
        printf '\x02'
        put_string "$topic"
        put_int32 1
        put_string min.insync.replicas
      done
      printf '\0'
    }

    # Prints `minimum TOPIC NUMBER` for each of these topics.
    min_insync_replicas() {
      request 127.0.0.1 put_config_request "$@" | awk "$decoder"'
        BEGIN {
          skip(8)
          for (topics = int32(); topics > 0; topics--) {
            skip(2); string(); skip(1); topic = string()
            for (configs = int32(); configs > 0; configs--) { string(); print "minimum", topic, string(); skip(7) }
          }
        }'
    }

    # Error 31 is CLUSTER_AUTHORIZATION_FAILED, which only a controller that runs can send.
    require_quorum() {
      case $(controller_quorum || true) in "leader "[0-9]* | "error 31") return;; esac
      fail "The KRaft controllers have no quorum, or $GUARDIAN_POD cannot reach them. Bring back the controllers that are down:" \
        "kubectl -n $GUARDIAN_NAMESPACE get pods"
    }

    require_writable_partitions() {
      local topics minimums='' problem
      # One partition that refuses writes is enough, so a sample of the topics keeps the request small.
      mapfile -t topics < <(select_from "$1" 'is_under_replicated && !seen[topic]++ && ++total <= 50 { print topic }')
      if ((${#topics[@]} > 0)); then minimums=$(min_insync_replicas "${topics[@]}") || minimums=''; fi
      problem=$(select_from "$minimums"$'\n'"$1" '
        $1 == "minimum" { minimum[topic] = $3 + 0 }
        is_under_replicated && count(in_sync) < minimum[topic] {
          problem = name " refuses writes with acks=all: " count(in_sync) " of its replicas are in sync, and min.insync.replicas is " minimum[topic]
        }
        is_partition && leader < 0 { offline = name " has no leader" }
        END { print (offline ? offline : problem) }')
      [ -z "$problem" ] ||
        fail "The partition $problem. Bring back the brokers that it lacks:" \
          "kafka-topics.sh --bootstrap-server 127.0.0.1:$port --describe --under-replicated-partitions"
    }

    status=0
    cluster=$(request 127.0.0.1 put_metadata_request) || status=$?
    ((status == 0 || status == 3)) ||
      fail "The broker in $GUARDIAN_POD does not answer on port $port. Its log says why: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
    require_quorum
    if ((status == 0)); then
      cluster=$(printf '%s\n' "$cluster" | decode_metadata) || fail "The broker in $GUARDIAN_POD has sent an incomplete answer."
      require_writable_partitions "$cluster"
    fi
  drill.sh: |
    #!/bin/bash
    # The commands of `guardian drill`, which runs them only in its own copy of the database. The brokers have to create topics
    # automatically, with their default replication factor. The numbers are in partition 0.
    set -eu
    # A small client for Kafka's wire protocol, because each of Kafka's own tools needs seconds to start.
    port=9092
    request_timeout=10
    largest_response=2147483647

    fail() {
      echo "$*" >&2
      exit 1
    }

    # These functions write the types of the protocol.
    put_int16() {
      local bytes
      printf -v bytes '\\x%02x' $(($1 >> 8 & 255)) $(($1 & 255))
      printf '%b' "$bytes"
    }
    put_int32() {
      put_int16 $(($1 >> 16))
      put_int16 "$1"
    }
    put_string() {
      put_int16 ${#1}
      printf '%s' "$1"
    }
    # put_header API_KEY VERSION is followed by the correlation id 1 and no client id.
    put_header() {
      put_int16 "$1"
      put_int16 "$2"
      put_int32 1
      put_int16 -1
    }

    # request HOST COMMAND... sends what the command writes, and prints the bytes of the response as decimal numbers.
    # It ends with 3 if the response is larger than `largest_response`.
    request() {
      local host=$1 size
      shift
      size=$("$@" | wc -c)
      { put_int32 "$size" && "$@"; } | timeout "$request_timeout" bash -c '
        exec 3<> "/dev/tcp/$0/$1" && cat >&3 && read -r a b c d < <(dd bs=1 count=4 <&3 | od -An -tu1) || exit 1
        size=$((a << 24 | b << 16 | c << 8 | d))
        ((size <= $2)) || exit 3
        head -c "$size" <&3 | od -An -v -tu1' "$host" "$port" "$largest_response" 2> /dev/null
    }

    # Functions for awk that read these numbers. If the response ends too early, awk fails.
    decoder='
      function byte() {
        while (field >= NF) { if ((getline) <= 0) exit 1; field = 0 }
        return $(++field) + 0
      }
      function skip(count) { while (count-- > 0) byte() }
      function integer(width,  value) {
        value = byte()
        if (value > 127) value -= 256
        while (--width) value = value * 256 + byte()
        return value
      }
      # Most of a response consists of small 32-bit numbers, so these are read in one step.
      function int32() {
        if (field + 4 > NF || $(field + 1) + $(field + 2) > 0) return integer(4)
        field += 4
        return $(field - 1) * 256 + $field
      }
      function string(  left, text) {
        for (left = integer(2); left > 0; left--) text = text sprintf("%c", byte())
        return text
      }
      function id_list(  left, text) {
        for (left = int32(); left > 0; left--) text = text "," int32()
        return text ","
      }'

    # Metadata, version 4, for the named topics or else for all. It creates no topic.
    put_metadata_request() {
      local topic
      put_header 3 4
      put_int32 $(($# ? $# : -1))
      for topic; do put_string "$topic"; done
      printf '\0'
    }

    # Prints a Metadata response as lines of three kinds. Lists of ids have the form ,0,1,2, and -1 means that there is no leader.
    #   broker ID HOST RACK                              for each broker that is registered and not fenced
    #   topic NAME ERROR_CODE
    #   partition TOPIC NUMBER LEADER REPLICAS IN_SYNC
    decode_metadata() {
      awk "$decoder"'
        BEGIN {
          skip(8)
          for (brokers = int32(); brokers > 0; brokers--) {
            id = int32(); host = string(); skip(4); rack = string()
            gsub(" ", "_", rack)
            print "broker", id, host, rack
          }
          string(); skip(4)
          for (topics = int32(); topics > 0; topics--) {
            error = integer(2); topic = string(); skip(1)
            print "topic", topic, error
            for (partitions = int32(); partitions > 0; partitions--) {
              skip(2); number = int32(); leader = int32(); replicas = id_list(); in_sync = id_list()
              print "partition", topic, number, leader, replicas, in_sync
            }
          }
        }'
    }

    # metadata HOST [TOPIC...]
    metadata() { request "$1" put_metadata_request "${@:2}" | decode_metadata; }

    # select_from METADATA PROGRAM [OPTION...] runs an awk program on the lines of `metadata`, with names for the fields of a partition.
    select_from() {
      printf '%s\n' "$1" | awk -v me="$GUARDIAN_ORDINAL" "${@:3}" '
        function has(list, id) { return index(list, "," id ",") > 0 }
        function count(list,  parts) { return split(list, parts, ",") - 2 }
        { is_partition = $1 == "partition"; topic = $2; name = $2 "-" $3; leader = $4; replicas = $5; in_sync = $6 }
        { is_under_replicated = is_partition && count(in_sync) < count(replicas) }
        '"$2"
    }

    # DescribeQuorum, version 0, for partition 0 of the metadata log.
    put_quorum_request() {
      put_header 55 0
      printf '\0\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0'
    }

    # Prints `leader ID EPOCH` of the KRaft controllers, or `error CODE`. The broker forwards the request, so without a quorum no answer comes.
    controller_quorum() {
      request 127.0.0.1 put_quorum_request | awk "$decoder"'
        BEGIN {
          skip(5); error = integer(2)
          if (!error) { skip(25); error = integer(2) }
          if (error) { print "error", error; exit }
          id = int32(); epoch = int32()
          print "leader", id, epoch
        }'
    }
    topic=guardian-drill
    request_timeout=3

    put_bytes() { printf %b "$(printf '\\x%02x' "$@")"; }

    crc32c() {
      local crc=4294967295 byte
      for byte; do
        crc=$((crc ^ byte))
        for _ in 1 2 3 4 5 6 7 8; do crc=$((crc >> 1 ^ (crc & 1) * 0x82f63b78)); done
      done
      echo $((crc ^ 4294967295))
    }

    # Metadata, version 4, which creates the topic if it is missing.
    put_creating_request() { put_header 3 4; put_int32 1; put_string $topic; put_bytes 1; }

    # Produce, version 3, with acks=all and one batch. `batch` has its bytes after the checksum.
    put_produce_request() {
      put_header 0 3; put_int16 -1; put_int16 -1; put_int32 2000
      put_int32 1; put_string $topic; put_int32 1; put_int32 0
      put_int32 $((21 + ${#batch[@]})); put_int32 0; put_int32 0; put_int32 $((9 + ${#batch[@]})); put_int32 -1; put_bytes 2
      put_int32 "$checksum"; put_bytes "${batch[@]}"
    }

    # produce TEXT sends one record to the leader of the partition.
    produce() {
      local leader error
      leader=$(request "$GUARDIAN_HOST" put_creating_request | decode_metadata |
        awk '$1 == "broker" { host[$2] = $3 } $1 == "partition" && $3 == 0 { print host[$4] }')
      [ -n "$leader" ] || fail "$GUARDIAN_HOST names no leader for the topic $topic"
      # The batch has no compression, no timestamps and no producer id. Its record has no key and no headers, and lengths are doubled.
      batch=(0 0 0 0 0 0 $(printf '255 %.0s' {1..30}) 0 0 0 1 $((2 * (${#1} + 6))) 0 0 0 1 $((2 * ${#1})) $(printf %s "$1" | od -An -tu1) 0)
      checksum=$(crc32c "${batch[@]}")
      error=$(request "$leader" put_produce_request | awk "$decoder"'BEGIN { skip(8); string(); skip(8); print integer(2) }') ||
        fail "$leader does not answer"
      [ "$error" = 0 ] || fail "$leader answers with the error code $error"
    }

    case $GUARDIAN_HOOK in
    drill.write) produce "<$GUARDIAN_NUMBER>";;
    drill.list)
      partitions=$(metadata 127.0.0.1 $topic)
      if [ -n "$(select_from "$partitions" 'is_partition && name == topic "-0" && !has(replicas, me)')" ]; then echo none; exit; fi
      cat "${DATA_FOLDER:-/var/lib/kafka/data/logs}/$topic-0"/*.log | tr -c '<>0-9' '\n' | grep -o '<[0-9]*>' | tr -d '<>';;
    drill.members)
      partitions=$(metadata 127.0.0.1 $topic)
      [ -z "$(select_from "$partitions" is_under_replicated)" ] || fail "The topic $topic is under-replicated"
      grep ^broker <<< "$partitions";;
    drill.fill)
      java=$(command -v java || echo /usr/lib/jvm/*/bin/java) records=$((10 * GUARDIAN_MEGABYTES))
      # Kafka's own producer exits with 0 even if records fail.
      "$java" -Xmx96m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp '/opt/kafka/libs/*' org.apache.kafka.tools.ProducerPerformance \
        --topic guardian-filler --num-records $records --record-size 100000 --throughput -1 --producer-props bootstrap.servers=127.0.0.1:$port \
        acks=all buffer.memory=8000000 batch.size=900000 request.timeout.ms=5000 2>&1 | grep "^$records records sent.*50th";;
    esac
