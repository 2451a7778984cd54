# Policy for the StatefulSet redis-sts, with Redis 7. Apply it before the StatefulSet.
# The first pod becomes the primary, the others replicate it. To make another pod the primary, run `redis-cli replicaof no one` in it: the others follow.
# A primary that crashes comes back with its last snapshot, and the others copy that, unless Redis runs with `--appendonly yes`, as in examples/redis-failover.
apiVersion: v1
kind: ConfigMap
metadata:
  name: redis-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    selector:
      matchLabels:
        app: redis
    container: redis
    protect:
      priorityClassName: stateful-critical
    role:
      script: role.sh
      every: 2s
      outdated: rejoin
    hooks:
      init:
        script: new-volume.sh
        timeout: 60s
        onFailure: block
      bootstrap:
        script: bootstrap.sh
      join:
        script: follow.sh
        timeout: 60s
        retries: 3
        backoff: 2s
      rejoin:
        script: follow.sh
        timeout: 60s
        retries: 3
        backoff: 2s
      preStop:
        command: [redis-cli, save]
        timeout: 30s
    metrics:
    - name: redis_connected_clients
      type: gauge
      help: Clients that are connected
      script: clients.sh
    - name: redis_keys
      type: gauge
      help: Keys, by database
      script: keys.sh
      labels: [db]
  role.sh: |
    #!/bin/sh
    # Prints `primary 3` or `replica`. A server that has just started is a master in any case, so that alone says nothing. The primary is the one
    # that the data names, or one that was a replica and has been promoted by hand.
    set -eu
    info=$(redis-cli -e info)
    primary=$(redis-cli -e hget guardian primary)
    epoch=$(redis-cli -e hget guardian epoch)
    # FLUSHALL has deleted the name. On a new volume there is none either, but nobody has flushed it. The time is later than any epoch before.
    if [ -z "$primary" ] && redis-cli -e info commandstats | grep -q '^cmdstat_flush'; then
      case $info in *role:master*connected_slaves:[1-9]*)
        primary=$GUARDIAN_POD epoch=$(date +%s)
        redis-cli -e hset guardian primary "$primary" epoch "$epoch" > /dev/null;;
      esac
    fi
    case $primary/$info in
    "$GUARDIAN_POD"/*role:master*) echo "primary $epoch";;
    *total_net_repl_input_bytes:[1-9]*role:master*) echo "primary $((epoch + 1))";;
    *) echo replica;;
    esac
  bootstrap.sh: |
    #!/bin/sh
    # Runs once in the lifetime of the volumes. The data names the primary from then on, and an epoch that grows whenever the role moves.
    set -eu
    until redis-cli ping | grep -q PONG; do sleep 0.2; done
    redis-cli -e hset guardian primary "$GUARDIAN_POD" epoch 1
    redis-cli -e save # a crash before the first save would leave a volume that names nobody
  follow.sh: |
    #!/bin/sh
    # Runs in a pod that is new or has come back. It asks all pods who the primary is, and follows the one that is named with the highest epoch.
    set -eu
    until redis-cli ping | grep -q PONG; do sleep 0.2; done
    ask() {
      host=$1.$GUARDIAN_SERVICE; [ "$1" != "$GUARDIAN_POD" ] || host=127.0.0.1
      shift; timeout 5 redis-cli -e -h "$host" "$@" 2> /dev/null
    }
    # It may have been promoted by hand, and have restarted before its data named it. Unless the one that is named there has taken over since.
    named=$(redis-cli -e hget guardian primary)
    if [ "${GUARDIAN_PRIMARY%%.*}" = "$GUARDIAN_POD" ] && [ "${named:-$GUARDIAN_POD}" != "$GUARDIAN_POD" ] &&
      ! ask "$named" info | tr -d '\r\n' | grep -q 'total_net_repl_input_bytes:[1-9].*role:master'; then
      until redis-cli -e hset guardian primary "$GUARDIAN_POD" 2> /dev/null; do sleep 0.2; done
      redis-cli -e hincrby guardian epoch 1
    fi
    find_primary() {
      primary= newest=0
      for pod in $GUARDIAN_POD $GUARDIAN_PEERS; do
        pod=${pod%%.*}
        set -- $(ask "$pod" hmget guardian primary epoch)
        name=${1:-} epoch=${2:-0}
        # In a restored copy, it names a pod of the original.
        case $name in "$GUARDIAN_SET"-[0-9]*) ;; *) epoch=0;; esac
        case $name/$(ask "$pod" info) in
        "$pod"/*) ;;
        *total_net_repl_input_bytes:[1-9]*role:master*)
          # It was a replica and has been promoted by hand: see below.
          name=$pod epoch=$((epoch + 1));;
        esac
        if [ "$epoch" -gt "$newest" ]; then primary=$name newest=$epoch; fi
      done
      # Replicas copy whatever the primary has. On a new volume, that is nothing.
      [ -n "$primary" ] && [ "$(ask "$primary" exists guardian)" != 0 ]
    }
    # The others may restart at the same moment.
    end=$(($(date +%s) + 40))
    until find_primary; do
      if [ "$(date +%s)" -ge $end ]; then
        echo "no pod with data is the primary: in the pod whose data is right, run: redis-cli hset guardian primary POD epoch $((newest + 1))" >&2
        exit 1
      fi
      sleep 1
    done
    if [ "$primary" = "$GUARDIAN_POD" ]; then
      redis-cli -e replicaof no one
    else
      redis-cli -e replicaof "$primary.$GUARDIAN_SERVICE" 6379
    fi
    # Written into the data, a promotion by hand holds after the next restart, too. That is accepted once a replica follows.
    while named=$(ask "$primary" hget guardian primary) && [ "$named" != "$primary" ] && ask "$primary" role | grep -qx master; do
      ask "$primary" hset guardian primary "$primary" epoch "$newest" || sleep 0.2
    done
  new-volume.sh: |
    #!/bin/sh
    # Runs before the server starts. If this pod was the primary and has a new volume, its replicas would copy the nothing that is there as soon as it
    # answers. So they follow the pod that has been promoted meanwhile or, if there is none, the one of them with the newest data.
    set -eu
    : "${DATA_FOLDER:=/data}"
    # One that was restored from a snapshot is older than what they have.
    if [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" != copy/exists ]; then
      [ ! -e $DATA_FOLDER/dump.rdb ] && [ ! -e $DATA_FOLDER/appendonlydir ] || exit 0
    fi
    ask() { host=$1.$GUARDIAN_SERVICE; shift; timeout 5 redis-cli -e -h "$host" "$@" 2> /dev/null; }
    primary= replicas= best= most=-1 newest=0
    for n in 0 1 2 3 4 5 6 7 8; do
      pod=$GUARDIAN_SET-$n
      [ "$pod" != "$GUARDIAN_POD" ] || continue
      if ! info=$(ask "$pod" info); then
        case " $GUARDIAN_READY_PEERS" in *" $pod."*) echo "$pod does not answer, and may follow this pod" >&2; exit 1;; esac
        continue
      fi
      # A primary from before a failover does not count.
      epoch=$(ask "$pod" hget guardian epoch) || epoch=
      if [ "${epoch:-0}" -gt "$newest" ]; then newest=$epoch primary=; fi
      case $(ask "$pod" hget guardian primary)/$info in
      "$pod"/*role:master* | *total_net_repl_input_bytes:[1-9]*role:master*) if [ "${epoch:-0}" = "$newest" ]; then primary=$pod; fi;;
      "$GUARDIAN_POD"/* | *master_host:"$GUARDIAN_POD".*)
        replicas="$replicas $pod"
        offset=$(echo "$info" | sed -n 's/^master_repl_offset:\([0-9]*\).*/\1/p')
        if [ "$offset" -gt "$most" ]; then best=$pod most=$offset; fi;;
      esac
    done
    [ -n "$replicas" ] || exit 0
    if [ -z "$primary" ]; then
      primary=$best
      ask "$primary" replicaof no one
      ask "$primary" hset guardian primary "$primary"
      ask "$primary" hincrby guardian epoch 1
    fi
    for pod in $replicas; do
      [ "$pod" = "$primary" ] || ask "$pod" replicaof "$primary.$GUARDIAN_SERVICE" 6379
    done
  clients.sh: |
    #!/bin/sh
    # Prints a number. INFO ends its lines with a carriage return.
    set -eu
    info=$(redis-cli info clients)
    echo "$info" | awk -F'[:\r]' '$1 == "connected_clients" {print $2}'
  keys.sh: |
    #!/bin/sh
    # Prints one line per database, such as `db0 5`: the value of the label, then the number.
    set -eu
    info=$(redis-cli info keyspace)
    # redis-cli succeeds even if Redis answers with an error, for example because it wants a password.
    case $info in "# Keyspace"*) ;; *) echo "$info" >&2; exit 1;; esac
    echo "$info" | awk -F'[:=,]' '/^db/ {print $1, $3}'
