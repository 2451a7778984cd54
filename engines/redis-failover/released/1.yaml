# Policy for the StatefulSet redis-sts, with Redis 7 or 8 and a failover. Apply it before the StatefulSet.
# Before the pod of the primary is drained, updated or scaled away, another one takes over, and pods that come back follow the
# current primary. If it is silent for 30 s, the replica with the newest data takes over. Replication is asynchronous, so what no replica had is lost: with the
# arguments `--min-replicas-to-write 1 --min-replicas-max-lag 3`, the writes of up to 5 s. Without them, no pod takes over from a primary on a lost node.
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
      quorum: majority
      disruptionBudget: true
      # A primary alone accepts no write.
      minReplicas: 2
    role:
      script: role.sh
      every: 2s
      # After each change of the primary, also by hand, the others follow it, and so does the former one.
      outdated: rejoin
    update: {strategy: guarded}
    hooks:
      init:
        script: new-volume.sh
        timeout: 60s
        onFailure: block
      bootstrap:
        script: bootstrap.sh
        timeout: 2m
      # The timeout includes the time in which Redis loads its data.
      join:
        script: follow.sh
        timeout: 10m
        retries: 3
        backoff: 2s
      rejoin:
        script: follow.sh
        timeout: 10m
        retries: 5
        backoff: 2s
      # An eviction waits 100 s for it, whatever is left to try.
      switchover:
        script: switchover.sh
        target: "role:primary"
        timeout: 90s
        retries: 5
        backoff: 1s
      # A scale-in removes the last pods, whatever their role.
      leave:
        script: switchover.sh
        timeout: 90s
        retries: 5
        backoff: 1s
      preStop:
        command: [redis-cli, save]
        timeout: 30s
      fence:
        script: let-go.sh
        target: all
      failover:
        script: take-over.sh
        after: 30s
        loss: lag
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
    # It accepts writes only once a replica follows.
    for peer in $GUARDIAN_PEERS; do
      until redis-cli -e -h "$peer" replicaof "$GUARDIAN_POD.$GUARDIAN_SERVICE" 6379; do sleep 0.2; done
    done
    until redis-cli -e hset guardian primary "$GUARDIAN_POD" epoch 1 2> /dev/null; do sleep 0.2; done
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
    # answers. So it starts only once another pod has taken over, which they follow.
    set -eu
    : "${DATA_FOLDER:=/data}"
    # One that was restored from a snapshot is older than what they have.
    if [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" != copy/exists ]; then
      [ ! -e $DATA_FOLDER/dump.rdb ] && [ ! -e $DATA_FOLDER/appendonlydir ] || exit 0
    fi
    ask() { host=$1.$GUARDIAN_SERVICE; shift; timeout 5 redis-cli -e -h "$host" "$@" 2> /dev/null; }
    primary= replicas= newest=0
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
      "$GUARDIAN_POD"/* | *master_host:"$GUARDIAN_POD".*) replicas="$replicas $pod";;
      esac
    done
    [ -n "$replicas" ] || exit 0
    if [ -z "$primary" ]; then echo "this pod was the primary, and its data is lost: another one has to take over first" >&2; exit 1; fi
    for pod in $replicas; do
      [ "$pod" = "$primary" ] || ask "$pod" replicaof "$primary.$GUARDIAN_SERVICE" 6379
    done
  switchover.sh: |
    #!/bin/sh
    # Runs in the primary. Redis pauses its clients, waits until a replica has all data, and swaps the two roles.
    set -eu
    # Another pod is asked about one that does not run and is scaled away.
    if [ "$GUARDIAN_ABOUT" != "$GUARDIAN_POD" ]; then
      # The data does not name one that was promoted by hand yet.
      case ${GUARDIAN_PRIMARY%%.*} in "" | "$GUARDIAN_ABOUT") ;; *) exit 0;; esac
      if [ "$(redis-cli -e hget guardian primary)" != "$GUARDIAN_ABOUT" ]; then exit 0; fi
      echo "$GUARDIAN_ABOUT is the primary: bring it back, or promote another pod" >&2
      exit 1
    fi
    info() { redis-cli -e info replication | tr -d '\r'; }
    if info | grep -q '^role:slave'; then exit 0; fi
    # Finds the replica that takes over. Redis may choose one whose pod is about to go.
    successor() {
      for new in $GUARDIAN_READY_PEERS; do
        # An IPv6 address is in brackets here, and not below.
        ip=$(timeout 5 redis-cli -e -h "$new" client info | sed 's/.* laddr=\(.*\):6379 .*/\1/' | tr -d '[]')
        if echo "$replicas" | grep -q "ip=$ip,port=6379,state=online"; then return; fi
      done
      return 1
    }
    # After a restart of the primary, its replicas need up to a minute to find its new address, and then copy. The hook's timeout ends the wait.
    until replicas=$(info | grep '^slave[0-9]') && successor; do sleep 1; done
    epoch=$(redis-cli -e hget guardian epoch)
    redis-cli -e failover to "$ip" 6379 timeout 15000
    for _ in $(seq 200); do
      if info | grep -q '^master_failover_state:no-failover'; then break; fi
      sleep 0.1
    done
    if ! info | grep -q '^master_failover_state:no-failover'; then redis-cli failover abort; fi
    if info | grep -q '^role:master'; then echo "Redis has given up the failover, so this pod is still the primary" >&2; exit 1; fi
    # All replicate it by its DNS name, because its address changes when the pod is recreated.
    redis-cli -e replicaof "$new" 6379
    for peer in $GUARDIAN_READY_PEERS; do
      if [ "$peer" != "$new" ]; then redis-cli -e -h "$peer" replicaof "$new" 6379; fi
    done
    until redis-cli -e -h "$new" hset guardian primary "${new%%.*}" epoch $((epoch + 1)) 2> /dev/null; do sleep 0.1; done
  let-go.sh: |
    #!/bin/sh
    # Runs in each replica when the primary is silent. Unless it answers here, this one stops following, and prints how new its data is.
    set -eu
    refuse() { echo "$1" >&2; exit 1; }
    setting() { redis-cli -e config get "$1" | tail -n 1; }
    # By its addresses, because a DNS that fails would make every primary look dead. A wrong password is an answer, too.
    for address in $GUARDIAN_NEW_IP $GUARDIAN_OLD_IP; do
      case $(timeout 1 redis-cli -h "$address" ping 2> /dev/null) in "" | LOADING*) ;; *) refuse "$GUARDIAN_ABOUT answers";; esac
    done
    case $(redis-cli -e hget guardian primary)/$(redis-cli -e info) in
    "$GUARDIAN_POD"/*role:master* | *total_net_repl_input_bytes:[1-9]*role:master*) refuse "this pod is a primary";;
    esac
    if [ "$GUARDIAN_REASON" = NodeLost ] && [ "$(setting min-replicas-to-write)" = 0 ]; then
      refuse "min-replicas-to-write is 0, so $GUARDIAN_ABOUT may still accept writes"
    fi
    # It stays a replica, of a port at which nothing listens.
    said=$(redis-cli -e replicaof 127.0.0.1 1)
    case $said in *Already*) ;; *) cat /proc/uptime > /tmp/cut-off || true;; esac
    # The primary cannot be stopped. It refuses writes once it has missed its replicas, which it counts each second.
    if [ "$GUARDIAN_REASON" = NodeLost ]; then
      read -r now _ < /proc/uptime
      since=$(cut -d' ' -f1 /tmp/cut-off) || since=
      sleep "$(echo "${since:-$now} $(setting min-replicas-max-lag) $now" | awk '{ left = $1 + $2 + 2 - $3; print (left > 0 ? left : 0) }')"
    fi
    # After a restart, its offset says nothing until it has copied.
    redis-cli -e info | tr -d '\r' | awk -F: '{is[$1] = $2}
      END {print (is["total_net_repl_input_bytes"] > 0 ? is["master_replid"] " " is["slave_repl_offset"] : "none")}'
  take-over.sh: |
    #!/bin/sh
    # Runs in the replica with the newest data.
    set -eu
    others=
    for peer in $GUARDIAN_READY_PEERS; do
      [ "${peer%%.*}" != "$GUARDIAN_ABOUT" ] || continue
      case $(timeout 1 redis-cli -h "$peer" info 2> /dev/null) in
      *total_net_repl_input_bytes:[1-9]*role:master*) echo "$peer was promoted meanwhile" >&2; exit 1;;
      *role:slave*) others="$others $peer";;
      esac
    done
    setting() { redis-cli -e config get "$1" | tail -n 1; }
    offset=$(redis-cli -e info replication | sed -n 's/^slave_repl_offset:\([0-9]*\).*/\1/p')
    bound=
    [ "$(setting min-replicas-to-write)" = 0 ] || bound=": the writes of at most $(($(setting min-replicas-max-lag) + 2)) s"
    redis-cli -e replicaof no one
    for peer in $others; do timeout 1 redis-cli -h "$peer" replicaof "$GUARDIAN_POD.$GUARDIAN_SERVICE" 6379 || true; done
    # It accepts this once a replica follows. If none does yet, the `rejoin` of the first one writes it.
    for _ in $(seq 10); do
      if redis-cli -e hset guardian primary "$GUARDIAN_POD" epoch "$GUARDIAN_VERSION" 2> /dev/null; then break; fi
      sleep 0.1
    done
    echo "lost is what $GUARDIAN_ABOUT wrote after byte $offset of its replication$bound"
