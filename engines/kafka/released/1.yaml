# Policy for the StatefulSet kafka, with Kafka 3.9. Apply it before the StatefulSet.
# The node.id of a pod has to be its ordinal. The first three pods are brokers and controllers, and stay; further ones are brokers only.
# The next broker is updated or drained when no partition lacks a replica. Before a scale-in, partitions are moved away; after a scale-out, move some yourself.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kafka-policy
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
  broker.sh: |
    #!/bin/bash
    # Questions are asked in Kafka's protocol, because each of its tools needs seconds to start.
    set -euo pipefail
    id=$GUARDIAN_ORDINAL

    # Sends a request to a host, and prints the bytes of the answer as numbers.
    ask() {
      timeout 10 bash -c 'exec 3<> "/dev/tcp/$0/9092" && printf "$1" >&3 && read -r a b c d < <(dd bs=1 count=4 <&3 | od -An -tu1) &&
        head -c $((a << 24 | b << 16 | c << 8 | d)) <&3 | od -An -v -tu1' "$1" "$2" 2> /dev/null
    }
    read_answer='{ for (i = 1; i <= NF; i++) byte[size++] = $i }
      function number(width, n) { while (width--) n = n * 256 + byte[at++]; return n }
      function text(left, t) { left = number(2) % 65535; while (left--) t = t sprintf("%c", byte[at++] + 0); return t }
      function ids(left, t) { for (left = number(4); left--;) t = t "," number(4); return t "," }'
    # Prints `TOPIC PARTITION ,REPLICAS, ,IN-SYNC,` for each partition: Metadata, version 4.
    partitions() {
      ask "${1:-127.0.0.1}" '\0\0\0\x0f\0\x03\0\x04\0\0\0\x01\xff\xff\xff\xff\xff\xff\0' | awk "$read_answer"'END {
        at = 8
        for (brokers = number(4); brokers--;) { at += 4; text(); at += 4; text() }
        text(); at += 4
        for (topics = number(4); topics--;) {
          at += 2; topic = text(); at++
          for (left = number(4); left--;) { at += 2; partition = number(4); at += 4; replicas = ids(); print topic, partition, replicas, ids() }
        }
      }'
    }
    lacking='split($3, all, ",") > split($4, some, ",")'
    # Waits until this broker knows no partition for which the condition holds.
    until_none() { until found=$(partitions | awk -v id=",${2:-$id}," "$1") && [ -z "$found" ]; do sleep 1; done; }
    # The tools inherit the heap size of the server, and its ports.
    tool() { env -u JMX_PORT -u KAFKA_OPTS KAFKA_HEAP_OPTS=-Xmx128m PATH="$PATH:/opt/kafka/bin" LOG_DIR=/tmp "$@" --bootstrap-server 127.0.0.1:9092; }

    # A broker that starts empty while it counts as the last one in sync becomes the leader, and the others delete their data, too. Two empty controllers could
    # elect each other. So it waits for a cluster that can do without it, and for the empty ones before it.
    start_empty() {
      local peer name known=
      for peer in $GUARDIAN_NEW_PEERS; do
        name=${peer%%.*}
        if ((${name##*-} < id)); then until partitions "$peer" > /dev/null; do sleep 1; done; fi
      done
      until [ -n "$known" ]; do
        for peer in $GUARDIAN_PEERS; do known=$(partitions "$peer" && echo end) && break || { known=; sleep 1; }; done
      done
      awk -v id=",$id," '$4 == id && $3 != id { print "only this broker was in sync with " $1 "-" $2; lost = 1 } END { exit lost }' <<< "$known" ||
        { echo "to go on with what the others have: kafka-leader-election.sh --election-type unclean --all-topic-partitions"; exit 1; }
    }

    # Each replica of the broker that leaves goes to the one with the fewest among those that stay.
    move_away() {
      # While a partition moves, it has its old and its new replicas, so a move that an earlier attempt has begun ends first.
      until moving=$(tool kafka-reassign-partitions.sh --list) && [[ $moving = *"No partition reassignments"* ]]; do sleep 10; done
      partitions | awk -v leaving="$1" '{ line[NR] = $0; for (i = split($3, all, ",") - 1; i > 1; i--) load[all[i]]++ } END {
        for (n = 1; n <= NR; n++) {
          split(line[n], part, " "); replicas = part[3]; to = -1
          if (!index(replicas, "," leaving ",")) continue
          for (b = 0; b < leaving; b++) if (!index(replicas, "," b ",") && (to < 0 || load[b] + 0 < load[to] + 0)) to = b
          if (to < 0) { print part[1] " has more replicas than brokers stay" > "/dev/stderr"; exit 1 }
          load[to]++; sub("," leaving ",", "," to ",", replicas)
          plan = plan (plan ? "," : "") "{\"topic\":\"" part[1] "\",\"partition\":" part[2] ",\"replicas\":[" substr(replicas, 2, length(replicas) - 2) "]}"
        }
        if (plan) print "{\"version\":1,\"partitions\":[" plan "]}"
      }' > /tmp/leave.json
      if [ -s /tmp/leave.json ]; then tool kafka-reassign-partitions.sh --execute --additional --reassignment-json-file /tmp/leave.json; fi
      until_none 'index($3, id)' "$1"
    }

    case $GUARDIAN_HOOK in
      # DescribeQuorum, version 0, has the leader of the controllers and its epoch.
      role) ask 127.0.0.1 '\0\0\0\x27\0\x37\0\0\0\0\0\x01\xff\xff\0\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0' |
        awk -v id="$id" "$read_answer"'END { at = 34; if (size > 42 && number(4) == id) print "controller", number(4); else print "broker" }';;
      metrics.*) partitions | awk "$lacking"' { n++ } END { print n + 0 }';;
      init) case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
        new/exists | left/exists | copy/exists) start_empty; rm -rf "${DATA_FOLDER:=/var/lib/kafka/data/logs}"/*;;
      esac;;
      join | rejoin) until_none 'index($3, id) && !index($4, id)';;
      beforeUpdate) until_none "$lacking";;
      # Of pods that are deleted together, one after the other stops, each when its partitions have their other replicas. The list of members is a moment late.
      preStop)
        case $GUARDIAN_REASON in Shutdown | ScaleIn) exit 0;; esac
        sleep 2
        while found=$(partitions | awk -v id=",$id," "index(\$4, id) && $lacking"); do
          found+=$(awk -F'[:,]' -v id="$id" '/"state":"stopping"/ && $2 < id' /guardian/members.json || true)
          if [ -z "$found" ]; then break; fi
          sleep 1
        done;;
      leave) move_away "${GUARDIAN_ABOUT##*-}";;
      afterLeave) said=$(tool kafka-cluster.sh unregister --id "${GUARDIAN_ABOUT##*-}" 2>&1) || grep 'not registered' <<< "$said" || { echo "$said"; exit 1; };;
    esac
