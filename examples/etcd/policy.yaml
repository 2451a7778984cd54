# Policy for the StatefulSet etcd, with etcd 3.4 to 3.7. Apply it before the StatefulSet.
# Each pod is added to the cluster before its etcd starts, and leaves it before a scale-in removes the pod.
# The image needs a shell (/bin/sh with awk, grep and sed), which etcd's own image lacks: examples/etcd shows how to build one.
# etcd has to be configured by ETCD_ variables, because the scripts read them and start etcd with them. It refuses a flag whose variable is set, too.
apiVersion: v1
kind: ConfigMap
metadata:
  name: etcd-policy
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
        app: etcd
    protect:
      quorum: majority
      disruptionBudget: true
    update: {strategy: guarded}
    hooks:
      # etcd does not start before it is a member, so `join` would be too late for this.
      init:
        script: add.sh
        timeout: 10m
        onFailure: block
      join:
        script: promote.sh
        timeout: 5m
        retries: 10
      # A member is back when it has caught up. It may also have restarted before it got its vote.
      rejoin:
        script: promote.sh
        timeout: 5m
        retries: 10
      leave:
        script: remove.sh
        target: any
        timeout: 60s
        retries: 10
        backoff: 2s
    writes: {script: writes.sh, every: 10s, timeout: 8s}
    metrics:
    - name: etcd_has_leader
      type: gauge
      help: "1 if the member knows a leader, so that it can write"
      every: 5s
      script: has-leader.sh
    # Once most volumes are lost, nobody can be elected any more. To decide yourself what to do then, remove the rule, and run the task by hand:
    # `guardian run etcd go-on-alone --pod POD`.
    rules:
    - name: majority-lost
      when: {metric: etcd_has_leader, below: 1, for: 15s}
      do: [{run: go-on-alone}]
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: any, timeout: 24h}
      verify: {script: backup.sh, target: any, timeout: 12h}
      inventory: {script: backup.sh, target: any, timeout: 10m}
      go-on-alone:
        script: go-on-alone.sh
        timeout: 5m
        retries: 20
        backoff: 10s
    drill:
      write: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  add.sh: |
    #!/bin/sh
    # Prepares the data folder before etcd starts. A member keeps its data, the first pod of a new cluster bootstraps, and every other pod joins as a
    # learner. Data is deleted only after the other members have shown that they have a quorum without this pod.
    set -eu
    client_port=2379
    # etcdctl refuses a flag whose variable is set, too. The container may set these variables, so the scripts use no flags for them.
    export ETCDCTL_WRITE_OUT=simple

    fail() {
      echo "$*" >&2
      exit 1
    }

    # ask_local ARGUMENTS runs etcdctl against the member in this pod.
    ask_local() {
      ETCDCTL_ENDPOINTS="http://127.0.0.1:$client_port" etcdctl "$@"
    }

    # ask_hosts HOSTS ARGUMENTS runs etcdctl against any of these hosts, which are separated by spaces.
    ask_hosts() {
      endpoints=
      for host in $1; do endpoints="${endpoints:+$endpoints,}http://$host:$client_port"; done
      shift
      [ -n "$endpoints" ] && ETCDCTL_ENDPOINTS=$endpoints etcdctl "$@"
    }

    # has_quorum ask_local, or has_quorum ask_hosts HOSTS, makes a linearizable read. A member answers it only if it votes, a majority confirms its
    # leader, and it has applied everything that was committed before.
    has_quorum() {
      "$@" get --keys-only health > /dev/null
    }

    peer_url=$ETCD_INITIAL_ADVERTISE_PEER_URLS

    # own_id MEMBER_LIST [IS_LEARNER] prints the id of the member with this pod's peer URL or name. A member that has never started has no name. The
    # columns of `etcdctl member list` are the id, the status, the name, the peer URLs, the client URLs, and whether the member is a learner.
    own_id() {
      echo "$1" | awk -F', ' -v url="$peer_url" -v name="$ETCD_NAME" -v learner="${2:-}" \
        '($4 == url || $3 == name) && (learner == "" || $6 == learner) { print $1; exit }'
    }

    # restore_as_only_member FOLDER SNAPSHOT [FLAGS] creates a data folder for a new cluster that consists of this pod.
    restore_as_only_member() {
      target=$1
      shift
      # Since etcd 3.6, only etcdutl can restore a snapshot.
      if command -v etcdutl > /dev/null; then tool=etcdutl; else tool=etcdctl; fi
      rm -rf "$target"
      "$tool" snapshot restore "$@" --data-dir "$target" --name "$ETCD_NAME" \
        --initial-cluster "$ETCD_NAME=$peer_url" --initial-advertise-peer-urls "$peer_url"
    }

    # wait_at_most SECONDS sets the deadline of pause_or_fail.
    wait_at_most() {
      deadline=$(($(date +%s) + $1))
    }

    # pause_or_fail MESSAGE waits for a second, or ends the script if the deadline has passed.
    pause_or_fail() {
      [ "$(date +%s)" -lt "$deadline" ] || fail "$*"
      sleep 1
    }

    data=${ETCD_DATA_DIR%/}
    backend=$data/member/snap/db
    # A learner copies into this folder. While it exists, this pod has begun to join and has not finished.
    joining=$data.new
    # This folder holds a complete restore that has yet to replace the data folder.
    restored=$data.own
    log=/guardian/etcd-learner.log

    has_files() {
      for file in "$data"/*; do
        if [ -e "$file" ] && [ "$file" != "$data/lost+found" ]; then return 0; fi
      done
      return 1
    }

    # Without a write-ahead log, etcd would bootstrap a new cluster.
    has_wal() {
      for file in "${ETCD_WAL_DIR:-$data/member/wal}"/*.wal; do
        if [ -e "$file" ]; then return 0; fi
      done
      return 1
    }

    # The backend contains the member list, so the data of another cluster lacks the peer URL of this pod.
    is_of_another_cluster() {
      grep -qF "$peer_url" "$backend" && result=0 || result=$?
      [ "$result" -le 1 ] || fail "Cannot read $backend, so it is unknown to which cluster the data belongs. Nothing was changed. Check the volume and its permissions."
      [ "$result" = 1 ]
    }

    may_create_the_cluster() {
      [ "$GUARDIAN_ORDINAL" = "${GUARDIAN_FIRST_ORDINAL:-0}" ] && [ -z "$GUARDIAN_READY_PEERS" ]
    }

    # A learner's cluster no longer lists it if the last voting member has formed a new cluster meanwhile.
    was_dropped_by_the_cluster() {
      has_quorum ask_hosts "$GUARDIAN_PEERS" && is_missing_from_the_member_list
    }

    is_missing_from_the_member_list() {
      members=$(ask_hosts "$GUARDIAN_PEERS" member list) && [ -z "$(own_id "$members")" ]
    }

    require_a_folder_that_can_be_renamed() {
      if [ -d "$data" ] && [ "$(stat -c %d "$data")" != "$(stat -c %d "$data/..")" ]; then
        fail "ETCD_DATA_DIR ($data) is the mount point of the volume, but this policy has to rename that folder. Nothing was changed." \
          "Set it to a folder below the mount point, and move the folder \"member\" of each existing member there while its etcd is stopped."
      fi
      [ -z "${ETCD_WAL_DIR:-}" ] || fail "ETCD_WAL_DIR is set, but this policy can only add members whose write-ahead log is in $data. Nothing was changed."
    }

    # The folder is renamed first, so that an interruption leaves no partial data folder.
    delete_the_data() {
      rm -rf "$data.old"
      if [ -e "$data" ]; then mv "$data" "$data.old"; fi
      rm -rf "$data.old"
    }

    put_the_restore_in_place() {
      delete_the_data
      mv "$restored" "$data"
    }

    start_with_the_data() {
      has_wal || fail "$data has no write-ahead log, although this volume should hold the data of a member. etcd is not started, because it would" \
        "be empty. Check ETCD_DATA_DIR and the volume mount. If the data is really lost, delete the PVC and the pod $GUARDIAN_POD: it then joins again."
      rm -rf "$joining"
    }

    let_etcd_bootstrap() {
      require_a_folder_that_can_be_renamed
      initial=${ETCD_INITIAL_CLUSTER:-$ETCD_NAME=$peer_url}
      if [ "${initial%%=*}" != "$ETCD_NAME" ] || [ "${initial#*,}" != "$initial" ]; then
        fail "ETCD_INITIAL_CLUSTER is $initial, but the first pod creates the cluster alone, and the policy adds the others. Set it to $ETCD_NAME=$peer_url."
      fi
    }

    # Restored data names the members of the original cluster, which this pod would contact. The backend has everything that was written until
    # 100 ms before the volume snapshot.
    create_a_cluster_from_the_data() {
      require_a_folder_that_can_be_renamed
      restore_as_only_member "$restored.new" "$backend" --skip-hash-check
      mv "$restored.new" "$restored"
      put_the_restore_in_place
    }

    wait_for_a_quorum_of_the_others() {
      advice="Look at the other pods with: guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET."
      if [ -n "$GUARDIAN_READY_PEERS" ]; then
        advice="These pods are ready: $GUARDIAN_READY_PEERS. Check that a NetworkPolicy or a service mesh lets init containers reach their port $client_port."
      elif [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ]; then
        advice="This volume was restored, and may lack acknowledged writes. If the others cannot get a quorum without it, accept that loss with:"
        advice="$advice guardian adopt -n $GUARDIAN_NAMESPACE $GUARDIAN_SET --bootstrapped."
      fi
      echo "Waiting until the other members have a quorum."
      wait_at_most 180
      until has_quorum ask_hosts "$GUARDIAN_PEERS"; do
        pause_or_fail "$GUARDIAN_POD cannot join, because no other member answers with a quorum. Nothing was deleted. $advice"
      done
    }

    # The previous member of this pod is removed, because a member that has lost its Raft log must not vote again. The new one is a learner, so
    # that the quorum does not depend on it before it has the data.
    register_as_learner() {
      members=$(ask_hosts "$GUARDIAN_PEERS" member list) || return 1
      previous=$(own_id "$members")
      if [ -n "$previous" ]; then ask_hosts "$GUARDIAN_PEERS" member remove "$previous" || return 1; fi
      added=$(ask_hosts "$GUARDIAN_PEERS" member add "$ETCD_NAME" --learner --peer-urls="$peer_url") || return 1
      initial_cluster=$(echo "$added" | sed -n 's/^ETCD_INITIAL_CLUSTER="\(.*\)"$/\1/p')
    }

    # Once etcd has run as this member, its data says so, and the ETCD_INITIAL_ variables of the StatefulSet are ignored.
    copy_as_learner() {
      ETCD_DATA_DIR=$joining ETCD_INITIAL_CLUSTER=$initial_cluster ETCD_INITIAL_CLUSTER_STATE=existing \
        ETCD_LISTEN_CLIENT_URLS="http://127.0.0.1:$client_port" etcd > "$log" 2>&1 &
      learner=$!
      until ask_local endpoint status; do
        if ! kill -0 "$learner" 2> /dev/null; then
          tail -n 30 "$log" >&2
          fail "etcd has ended while it joined as a learner. The end of its log is above. Check that its version fits that of the cluster."
        fi
        if is_missing_from_the_member_list; then fail "The cluster no longer lists the learner $ETCD_NAME. The next attempt adds it again."; fi
        sleep 1
      done
      kill "$learner"
      wait "$learner" || true
    }

    join_the_cluster() {
      [ -n "$GUARDIAN_PEERS" ] || fail "$GUARDIAN_POD has to join a cluster, but the other members are not known yet. Check that the guardian's" \
        "controller runs, and that the StatefulSet has other pods. The kubelet tries again."
      require_a_folder_that_can_be_renamed
      mkdir -p "$joining"
      wait_for_a_quorum_of_the_others
      delete_the_data
      rm -rf "$joining"
      mkdir -m 700 "$joining"
      wait_at_most 240
      until register_as_learner; do
        pause_or_fail "The cluster does not accept $ETCD_NAME as a learner. etcd accepts one learner at a time, and only while all members are" \
          "connected: look at etcdctl member list in another pod."
      done
      copy_as_learner
      mv "$joining" "$data"
    }

    # `guardian adopt` can declare a volume to be a member's while its pod is still joining.
    has_not_finished_joining() {
      [ -d "$joining" ] && { ! has_files || is_of_another_cluster; }
    }

    if [ -d "$restored" ]; then put_the_restore_in_place; fi

    state=$GUARDIAN_DATA/$GUARDIAN_CLUSTER
    if [ "$GUARDIAN_DATA" = member ]; then
      if has_not_finished_joining; then join_the_cluster; else start_with_the_data; fi
    elif ! has_files; then
      if [ "$state" = new/new ] && may_create_the_cluster; then let_etcd_bootstrap; else join_the_cluster; fi
    elif [ "$GUARDIAN_DATA" = left ] || [ "$state" = copy/exists ]; then
      # A restored member has forgotten writes that it has acknowledged, so its vote could elect a leader that lacks them.
      join_the_cluster
    elif is_of_another_cluster; then
      case $state in
        unknown/*) fail "$data holds the data of another cluster, and the guardian has not said yet what becomes of it." \
          "See: guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET";;
        new/new | copy/unknown) if may_create_the_cluster; then create_a_cluster_from_the_data; else join_the_cluster; fi;;
        *) join_the_cluster;;
      esac
    elif [ "$GUARDIAN_DATA" = new ] && was_dropped_by_the_cluster; then
      join_the_cluster
    else
      start_with_the_data
    fi
  promote.sh: |
    #!/bin/sh
    # Succeeds once this member votes and has applied everything that the cluster has committed. A learner is promoted, which etcd refuses until it has
    # caught up.
    set -eu
    client_port=2379
    # etcdctl refuses a flag whose variable is set, too. The container may set these variables, so the scripts use no flags for them.
    export ETCDCTL_WRITE_OUT=simple

    fail() {
      echo "$*" >&2
      exit 1
    }

    # ask_local ARGUMENTS runs etcdctl against the member in this pod.
    ask_local() {
      ETCDCTL_ENDPOINTS="http://127.0.0.1:$client_port" etcdctl "$@"
    }

    # ask_hosts HOSTS ARGUMENTS runs etcdctl against any of these hosts, which are separated by spaces.
    ask_hosts() {
      endpoints=
      for host in $1; do endpoints="${endpoints:+$endpoints,}http://$host:$client_port"; done
      shift
      [ -n "$endpoints" ] && ETCDCTL_ENDPOINTS=$endpoints etcdctl "$@"
    }

    # has_quorum ask_local, or has_quorum ask_hosts HOSTS, makes a linearizable read. A member answers it only if it votes, a majority confirms its
    # leader, and it has applied everything that was committed before.
    has_quorum() {
      "$@" get --keys-only health > /dev/null
    }

    peer_url=$ETCD_INITIAL_ADVERTISE_PEER_URLS

    # own_id MEMBER_LIST [IS_LEARNER] prints the id of the member with this pod's peer URL or name. A member that has never started has no name. The
    # columns of `etcdctl member list` are the id, the status, the name, the peer URLs, the client URLs, and whether the member is a learner.
    own_id() {
      echo "$1" | awk -F', ' -v url="$peer_url" -v name="$ETCD_NAME" -v learner="${2:-}" \
        '($4 == url || $3 == name) && (learner == "" || $6 == learner) { print $1; exit }'
    }

    # Succeeds if the guardian knows that every other pod has a volume without a member's data.
    is_last_member_with_data() {
      [ "$GUARDIAN_DATA" = member ] && [ -n "$GUARDIAN_PEERS" ] && [ "$GUARDIAN_NEW_PEERS" = "$GUARDIAN_PEERS" ]
    }

    # wait_at_most SECONDS sets the deadline of pause_or_fail.
    wait_at_most() {
      deadline=$(($(date +%s) + $1))
    }

    # pause_or_fail MESSAGE waits for a second, or ends the script if the deadline has passed.
    pause_or_fail() {
      [ "$(date +%s)" -lt "$deadline" ] || fail "$*"
      sleep 1
    }

    votes_and_has_caught_up() {
      has_quorum ask_local && members=$(ask_local member list) && [ -n "$(own_id "$members" false)" ]
    }

    promote_if_learner() {
      members=$(ask_hosts "$GUARDIAN_PEERS" member list) || return 1
      learner=$(own_id "$members" true)
      [ -n "$learner" ] && ask_hosts "$GUARDIAN_PEERS" member promote "$learner"
    }

    # Each attempt is short, so that the next one learns whether the other members have lost their volumes meanwhile.
    wait_at_most 60
    until votes_and_has_caught_up; do
      # The task go-on-alone repairs this outage, and it cannot start while this hook runs.
      if is_last_member_with_data; then
        echo "No other pod has data, so $GUARDIAN_POD has nothing to catch up with."
        exit 0
      fi
      promote_if_learner || echo "$GUARDIAN_POD is waiting for a leader, or is still catching up."
      pause_or_fail "$GUARDIAN_POD is not a voting member that has caught up with a leader. Check that a majority of the members runs, and read the log of this pod."
    done
  remove.sh: |
    #!/bin/sh
    # Removes the member that leaves. This runs in any other member.
    set -eu
    client_port=2379
    # etcdctl refuses a flag whose variable is set, too. The container may set these variables, so the scripts use no flags for them.
    export ETCDCTL_WRITE_OUT=simple

    fail() {
      echo "$*" >&2
      exit 1
    }

    # ask_local ARGUMENTS runs etcdctl against the member in this pod.
    ask_local() {
      ETCDCTL_ENDPOINTS="http://127.0.0.1:$client_port" etcdctl "$@"
    }

    # ask_hosts HOSTS ARGUMENTS runs etcdctl against any of these hosts, which are separated by spaces.
    ask_hosts() {
      endpoints=
      for host in $1; do endpoints="${endpoints:+$endpoints,}http://$host:$client_port"; done
      shift
      [ -n "$endpoints" ] && ETCDCTL_ENDPOINTS=$endpoints etcdctl "$@"
    }

    # has_quorum ask_local, or has_quorum ask_hosts HOSTS, makes a linearizable read. A member answers it only if it votes, a majority confirms its
    # leader, and it has applied everything that was committed before.
    has_quorum() {
      "$@" get --keys-only health > /dev/null
    }

    peer_url=$ETCD_INITIAL_ADVERTISE_PEER_URLS

    # own_id MEMBER_LIST [IS_LEARNER] prints the id of the member with this pod's peer URL or name. A member that has never started has no name. The
    # columns of `etcdctl member list` are the id, the status, the name, the peer URLs, the client URLs, and whether the member is a learner.
    own_id() {
      echo "$1" | awk -F', ' -v url="$peer_url" -v name="$ETCD_NAME" -v learner="${2:-}" \
        '($4 == url || $3 == name) && (learner == "" || $6 == learner) { print $1; exit }'
    }

    # Without a quorum, the member list of this pod may be out of date.
    has_quorum ask_local || fail "$GUARDIAN_ABOUT cannot be removed, because $GUARDIAN_POD has no quorum. Bring a majority of the members back first."
    members=$(ask_local member list)
    leaving=$(echo "$members" | awk -F', ' -v host="//$GUARDIAN_ABOUT." 'index($4, host) { print $1 }')
    if [ -z "$leaving" ]; then
      echo "$GUARDIAN_ABOUT is no longer a member."
      exit 0
    fi

    # A leader hands over first, or nobody could write until the others have elected a new one. This fails if the member does not lead or does not run.
    (
      export ETCDCTL_COMMAND_TIMEOUT=2s
      ask_hosts "$GUARDIAN_ABOUT.$GUARDIAN_SERVICE" move-leader "$(own_id "$members")"
    ) || echo "$GUARDIAN_ABOUT has no leadership to hand over."
    ask_local member remove "$leaving"
  has-leader.sh: |
    #!/bin/sh
    # Prints the metric etcd_has_leader.
    set -eu
    client_port=2379
    # etcdctl refuses a flag whose variable is set, too. The container may set these variables, so the scripts use no flags for them.
    export ETCDCTL_WRITE_OUT=simple

    # ask_local ARGUMENTS runs etcdctl against the member in this pod.
    ask_local() {
      ETCDCTL_ENDPOINTS="http://127.0.0.1:$client_port" etcdctl "$@"
    }

    # Prints 1 if the member in this pod knows a leader, and 0 if it says that it has none. Fails if it does not answer.
    knows_a_leader() {
      status=$(ask_local endpoint status) || return 1
      case $status in
        *"no leader"*) echo 0;;
        *) echo 1;;
      esac
    }

    knows_a_leader
  writes.sh: |
    #!/bin/sh
    # Succeeds if the cluster accepts writes through this member. etcd commits the request for its alarms through Raft like a write, so an answer proves
    # that a leader and a majority store log entries. It changes no key and no revision. It does not prove that a client has the permission to write.
    set -eu
    client_port=2379
    # etcdctl refuses a flag whose variable is set, too. The container may set these variables, so the scripts use no flags for them.
    export ETCDCTL_WRITE_OUT=simple

    fail() {
      echo "$*" >&2
      exit 1
    }

    # ask_local ARGUMENTS runs etcdctl against the member in this pod.
    ask_local() {
      ETCDCTL_ENDPOINTS="http://127.0.0.1:$client_port" etcdctl "$@"
    }

    # Prints 1 if the member in this pod knows a leader, and 0 if it says that it has none. Fails if it does not answer.
    knows_a_leader() {
      status=$(ask_local endpoint status) || return 1
      case $status in
        *"no leader"*) echo 0;;
        *) echo 1;;
      esac
    }

    export ETCDCTL_DIAL_TIMEOUT=1s ETCDCTL_COMMAND_TIMEOUT=3s

    if ! alarms=$(ask_local alarm list); then
      leader=$(knows_a_leader) || fail "etcd does not answer in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
      if [ "$leader" = 0 ]; then
        fail "etcd has no quorum: $GUARDIAN_POD knows no leader. Bring back the members that are down: kubectl get pods -n $GUARDIAN_NAMESPACE"
      fi
      fail "etcd knows a leader, but has not committed a request of $GUARDIAN_POD: it is still a learner, or its disk or network is slow. See: etcdctl endpoint status --cluster"
    fi

    case $alarms in
      *NOSPACE*) fail "etcd has reached its space quota (alarm NOSPACE). Free space with etcdctl compact and etcdctl defrag, and then run: etcdctl alarm disarm";;
      *CORRUPT*) fail "etcd refuses writes, because the data of a member differs (alarm CORRUPT). Find that member with: etcdctl alarm list";;
    esac
  go-on-alone.sh: |
    #!/bin/sh
    # Forms a new cluster from the data of this member, if all other members have lost their volumes. They then join it. Writes that had not reached
    # this member are lost with those volumes.
    set -eu
    client_port=2379
    # etcdctl refuses a flag whose variable is set, too. The container may set these variables, so the scripts use no flags for them.
    export ETCDCTL_WRITE_OUT=simple

    fail() {
      echo "$*" >&2
      exit 1
    }

    # ask_local ARGUMENTS runs etcdctl against the member in this pod.
    ask_local() {
      ETCDCTL_ENDPOINTS="http://127.0.0.1:$client_port" etcdctl "$@"
    }

    # Prints 1 if the member in this pod knows a leader, and 0 if it says that it has none. Fails if it does not answer.
    knows_a_leader() {
      status=$(ask_local endpoint status) || return 1
      case $status in
        *"no leader"*) echo 0;;
        *) echo 1;;
      esac
    }
    peer_url=$ETCD_INITIAL_ADVERTISE_PEER_URLS

    # Succeeds if the guardian knows that every other pod has a volume without a member's data.
    is_last_member_with_data() {
      [ "$GUARDIAN_DATA" = member ] && [ -n "$GUARDIAN_PEERS" ] && [ "$GUARDIAN_NEW_PEERS" = "$GUARDIAN_PEERS" ]
    }

    # restore_as_only_member FOLDER SNAPSHOT [FLAGS] creates a data folder for a new cluster that consists of this pod.
    restore_as_only_member() {
      target=$1
      shift
      # Since etcd 3.6, only etcdutl can restore a snapshot.
      if command -v etcdutl > /dev/null; then tool=etcdutl; else tool=etcdctl; fi
      rm -rf "$target"
      "$tool" snapshot restore "$@" --data-dir "$target" --name "$ETCD_NAME" \
        --initial-cluster "$ETCD_NAME=$peer_url" --initial-advertise-peer-urls "$peer_url"
    }

    data=${ETCD_DATA_DIR%/}
    snapshot=${data%/*}/alone.db
    restored=${data%/*}/alone

    # A member with a leader accepts writes, which the snapshot would lack.
    leader=$(knows_a_leader) || fail "etcd does not answer in $GUARDIAN_POD, so it is unknown whether it has a quorum. Nothing was changed."
    if [ "$leader" = 1 ]; then
      echo "$GUARDIAN_POD has a leader again, so there is nothing to do."
      exit 0
    fi
    [ "$GUARDIAN_DATA" = member ] || fail "The data of $GUARDIAN_POD is not known to be a member's (it is \"$GUARDIAN_DATA\"). Nothing was changed."
    is_last_member_with_data || fail "Other members may still have their data, so they have to come back. The other pods are: ${GUARDIAN_PEERS:-none}." \
      "Those without data are: ${GUARDIAN_NEW_PEERS:-none}."

    rm -f "$snapshot"
    ask_local snapshot save "$snapshot"
    restore_as_only_member "$restored" "$snapshot"
    rm "$snapshot"
    previous=$data.$(date +%s)
    mv "$data" "$previous"
    mv "$restored" "$data"
    echo "$GUARDIAN_POD is now a cluster of its own. Its previous data is in $previous: delete that when the cluster is complete again."

    # The container restarts with the new data. This script ends first, so that the guardian learns of its success.
    setsid sh -c 'sleep 1; kill 1' > /dev/null 2>&1 &
  backup.sh: |
    #!/bin/sh
    # The tasks dump, load, verify and inventory. A dump has the keys and values of one revision, each as a request for `etcdctl txn`. Unlike a snapshot
    # file, that can be streamed, and loaded into a running cluster. It has no history, no users and roles, and no keys with a lease.
    # etcd's own image has no shell at the usual path, so awk cannot start commands: only the script makes pipes.
    set -eu
    # Sets up etcdctl for the etcd in this container, whether that has its settings in flags, in variables or in a file.
    # Finds the server in this container, and the values with which it was started.
    export LC_ALL=C

    fail() {
      echo "$*" >&2
      exit 1
    }

    # find_process PROGRAM [PATTERN] sets `server_pid`, and `server_arguments` with one argument on each line. With a pattern, an argument has to match it.
    find_process() {
      for process in /proc/[0-9]*; do
        { read -r program_name < "$process/comm"; } 2> /dev/null || continue
        [ "$program_name" = "$1" ] || continue
        server_arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        if printf '%s\n' "$server_arguments" | grep -qE "${2:-.}"; then
          server_pid=${process##*/}
          return 0
        fi
      done
      server_pid='' server_arguments=''
      return 1
    }

    # server_variable NAME prints a variable of the server, which a start script may have set. If the server runs as another user, the container's counts.
    server_variable() {
      variable_value=$({ tr '\0' '\n' < "/proc/$server_pid/environ" | sed -n "s/^$1=//p"; } 2> /dev/null) || true
      [ -n "$variable_value" ] || eval "variable_value=\${$1:-}"
      printf '%s\n' "$variable_value"
    }

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
    }

    # first_secret NAME... prints the first of these variables that is set, or the content of the file that NAME_FILE names.
    first_secret() {
      secret_value='' secret_file=''
      for secret_name; do
        eval "secret_value=\${$secret_name:-} secret_file=\${${secret_name}_FILE:-}"
        if [ -z "$secret_value" ] && [ -r "$secret_file" ]; then secret_value=$(cat "$secret_file"); fi
        if [ -n "$secret_value" ]; then
          printf '%s\n' "$secret_value"
          return
        fi
      done
    }

    # local_address ADDRESS prints the address at which a server that listens on ADDRESS is reached from its own pod.
    local_address() {
      case $1 in
        "" | 0.0.0.0 | :: | "[::]" | "*" | localhost) echo 127.0.0.1;;
        *) echo "$1";;
      esac
    }

    # flag NAME prints the value of a flag of the server, or `true` if it has none.
    flag() {
      printf '%s\n' "$server_arguments" | awk -v name="$1" '
        follows { follows = 0; if (substr($0, 1, 1) != "-") value = $0 }
        sub("^--?", "") {
          if ($0 == name) { follows = 1; value = "true" }
          if (index($0, name "=") == 1) value = substr($0, length(name) + 2)
        }
        END { print value }'
    }

    # file_setting NAME prints a value of the configuration file. It skips the section for peers, whose keys have the same names as those for clients.
    file_setting() {
      awk -v name="$1" '
        $0 ~ "^[a-z]" { section = $1 }
        section != "peer-transport-security:" && $1 == name ":" { sub("^[^:]*: *", ""); sub(" +#.*", ""); print }' "$config_file" | tr -d "\"' \r"
    }

    # setting NAME VARIABLE. With a configuration file, etcd ignores flags and variables.
    setting() {
      if [ -r "$config_file" ]; then
        file_setting "$1"
      else
        flag "$1" | grep . || server_variable "$2"
      fi
    }

    # Prints the URL for this pod among those on which the server listens. One without TLS comes first.
    own_endpoint() {
      url=$(setting listen-client-urls ETCD_LISTEN_CLIENT_URLS | tr , '\n' | grep -E '^https?:' | sort | head -n 1)
      url=${url:-http://127.0.0.1:2379}
      address=${url#*://}
      echo "${url%%:*}://$(local_address "${address%:*}"):${address##*:}"
    }

    # The server's certificate rarely names 127.0.0.1, so it is not verified. Unless etcdctl has a client certificate, it gets that of the server.
    set_up_tls() {
      export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_TRANSPORT=false
      if [ -z "${ETCDCTL_CERT:-}" ] && [ -n "$(setting trusted-ca-file ETCD_TRUSTED_CA_FILE)" ]; then
        ETCDCTL_CERT=$(server_path "$(setting cert-file ETCD_CERT_FILE)") ETCDCTL_KEY=$(server_path "$(setting key-file ETCD_KEY_FILE)")
        export ETCDCTL_CERT ETCDCTL_KEY
      fi
    }

    set_up_login() {
      password=$(first_secret ETCDCTL_PASSWORD ETCD_ROOT_PASSWORD)
      case ${ETCDCTL_USER:-} in *:*) return;; esac
      if [ -n "$password" ]; then export ETCDCTL_USER="${ETCDCTL_USER:-root}" ETCDCTL_PASSWORD="$password"; fi
    }

    # Sets `endpoint` and the variables of etcdctl, which refuses a flag whose variable is set, too.
    read_settings() {
      config_file=$(server_path "$(flag config-file | grep . || server_variable ETCD_CONFIG_FILE)")
      endpoint=$(own_endpoint)
      unset ETCDCTL_ENDPOINTS ETCDCTL_WRITE_OUT ETCDCTL_DISCOVERY_SRV ETCDCTL_API
      export ETCDCTL_DIAL_TIMEOUT=2s ETCDCTL_COMMAND_TIMEOUT=3s
      case $endpoint in https:*) set_up_tls;; esac
      set_up_login
    }

    find_server() { find_process etcd && read_settings; }

    require_server() {
      find_server || fail "etcd does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    ask() { etcdctl --endpoints "$endpoint" "$@"; }

    # Leaves the status of this member in `status`, or else the error.
    read_status() { status=$(ask endpoint status -w fields 2>&1); }

    # field NAME prints a value of that status.
    field() { echo "$status" | awk -v name="\"$1\"" '$1 == name { print $3; exit }'; }

    # reason OUTPUT prints the error of etcdctl without the log lines before it.
    reason() { echo "$1" | grep -v '^{' | tail -n 1; }

    # is_refusal OUTPUT succeeds if etcd has rejected the user or the client certificate.
    is_refusal() {
      case $1 in
        *"authentication failed"* | *"user name is empty"* | *"permission denied"* | *"remote error: tls"*) return 0;;
        *) return 1;;
      esac
    }

    login_advice="Set ETCDCTL_USER and ETCDCTL_PASSWORD in the container to those of root, or with.clientCertificate and with.clientKey in the policy."

    # The common parts of the tasks dump, load, verify and inventory. The script that includes this file has a function for each task, and `fail`.
    #
    # GUARDIAN_DATABASE names the one database that `load` restores. With GUARDIAN_REPLACE=true, `load` replaces existing data, and
    # `dump` saves that data first, even if an earlier load has left it incomplete.

    # The first line of a dump is HEADER with the kind of the database. The number is the version of the format.
    HEADER='-- stateful-guardian dump 1'
    END_MARK='stateful-guardian: end of dump'
    # This file exists from the first change that `load` makes until it has succeeded.
    INCOMPLETE=/guardian/load-is-incomplete

    # Ends a dump that has printed nothing yet. With this exit code, the guardian tries the next pod.
    decline() {
      echo "$GUARDIAN_POD makes no dump: $1." >&2
      exit 75
    }

    # warn SENTENCE names something that a dump does not carry, or that a load has left out. The guardian stores these lines with the backup.
    warn() { printf 'Warning: %s\n' "$1" >&2; }

    # read_header KIND reads the first line of the input, and leaves the words after KIND in `header_options`.
    read_header() {
      IFS='' read -r header || true
      case $header in
        "$HEADER $1" | "$HEADER $1 "*) header_options=${header#"$HEADER $1"};;
        *) fail "Standard input is not a dump of $1 that the task dump has written. Nothing was changed.";;
      esac
    }

    may_replace() { [ "${GUARDIAN_REPLACE:-}" = true ]; }

    # refuse_data WHAT ends a load into a database that is in use.
    refuse_data() { fail "The database already has data ($1). Nothing was changed."; }

    # refuse_unknown WHAT ends a load into a database of which a part cannot be inspected, and may therefore have data.
    refuse_unknown() { fail "It is unknown whether the database has data: $1. Nothing was changed."; }

    # Precedes the first change. A load that fails without this line has changed nothing.
    begin_load() {
      : > "$INCOMPLETE"
      echo 'The load has begun.' >&2
    }

    # fail_load REASON ends a load that has begun.
    fail_load() { fail "The dump was not loaded completely: $1."; }

    # report_content COUNT SUMMARY ends `verify`.
    report_content() {
      [ "$1" -gt 0 ] || fail "The database is empty: $2."
      echo "$2"
    }

    require_complete() { [ ! -e "$INCOMPLETE" ] || fail "The database is incomplete, because the task load has failed or is still running."; }

    run_task() {
      case ${GUARDIAN_HOOK#tasks.} in
        dump)
          may_replace || require_complete
          dump;;
        load)
          load
          rm "$INCOMPLETE";;
        verify)
          require_complete
          verify;;
        inventory) inventory;;
        *) fail "This script is for the tasks dump, load, verify and inventory, and not for $GUARDIAN_HOOK.";;
      esac
    }

    # Reads the keys in pages. Keys and values are quoted strings of Go, as etcdctl prints and reads them.
    LOWEST_KEY='"\x00"'
    TAB=$(printf '\t')
    # This key exists from the first change that `load` makes until it has succeeded. Unlike a file, it reaches all members, and outlasts their pods.
    LOAD_MARK=stateful-guardian/load-is-incomplete

    # Sets `revision`, `keys` and `marks` with linearizable reads, which a member answers only if it has all that is committed.
    read_totals() {
      status=$(ask get "$LOAD_MARK" -w fields 2>&1 < /dev/null) || return 1
      marks=$(field Count)
      status=$(ask get '' --from-key --keys-only --limit 1 -w fields 2>&1 < /dev/null) || return 1
      revision=$(field Revision) keys=$(($(field Count) - marks))
    }

    require_totals() { read_totals || fail "etcd in $GUARDIAN_POD cannot be read: $(reason "$status")"; }

    require_finished_load() {
      [ "$marks" = 0 ] || fail "The database is incomplete, because the task load has failed or is still running: it has the key $LOAD_MARK."
    }

    # read_page VERB REVISION writes the requests for one page to descriptor 3, and prints a report for `take_report`, or else the error.
    # A transaction is used because it accepts any bytes in a key. etcd limits only the number of keys in a response, so that number follows their size.
    read_page() {
      read_at=$2
      [ "$1" = put ] || read_at=0
      printf '\nget --from-key --rev=%s --limit=%s -- %s\n\n\n' "$read_at" "$page_size" "$next_key" | ask txn -w fields 2>&1 |
        awk -v verb="$1" -v revision="$2" -v page_size="$page_size" -v mark="\"$LOAD_MARK\"" '
          function report(line) { print line > "/dev/stderr" }
          substr($0, 1, 1) != "\"" { error = $0; next }
          { colon = index($0, " : "); name = substr($0, 2, colon - 3); text = substr($0, colon + 3); bytes += length(text) }
          name == "Key" { key = text }
          name == "ModRevision" { is_old = text + 0 <= revision + 0 }
          name == "Value" { value = text; if (length(value) > 2097152) large_key = key }
          name == "Lease" && text != "0" { if (!leased++) leased_key = key }
          name == "Lease" && text == "0" && is_old && key != mark { if (verb == "put") print "put -- " key " " value; else print "del -- " key }
          name == "More" { more = text }
          END {
            if (more == "") { report(error); exit 1 }
            fitting = int(page_size * 8000000 / bytes)
            page_size = fitting < 1 ? 1 : fitting < 4 * page_size ? fitting : 4 * page_size
            next_key = more == "true" ? substr(key, 1, length(key) - 1) "\\x00\"" : "end"
            report((page_size > 200 ? 200 : page_size) "\t" next_key "\t" (leased + 0) "\t" leased_key "\t" large_key)
          }' 2>&1 >&3
    }

    # take_report REPORT reads the fields that `read_page` has printed. A quoted key has no tab.
    take_report() {
      page_size=${1%%"$TAB"*} rest=${1#*"$TAB"}
      next_key=${rest%%"$TAB"*} rest=${rest#*"$TAB"}
      leased_keys=$((leased_keys + ${rest%%"$TAB"*})) rest=${rest#*"$TAB"}
      leased_key=${leased_key:-${rest%"$TAB"*}} large_key=${large_key:-${rest#*"$TAB"}}
    }

    # print_requests VERB REVISION prints a request for each key without a lease: `put` for those of that revision, or `del` for those that have not
    # changed since. It counts the other keys in `leased_keys`, and leaves one in `leased_key`. `large_key` is one whose value may exceed 2 MiB.
    print_requests() {
      next_key=$LOWEST_KEY page_size=12 leased_keys=0 leased_key='' large_key=''
      until [ "$next_key" = end ]; do
        page=$(read_page "$@") || case $page in
          *compacted*) fail "etcd has compacted revision $2 while it was being read. Keep the history for longer: --auto-compaction-retention.";;
          *) fail "The keys of etcd in $GUARDIAN_POD cannot be read: $page";;
        esac
        take_report "$page"
      done 3>&1
    }

    # limit FLAG VARIABLE DEFAULT prints a numeric setting of the server.
    limit() { setting "$1" "$2" | grep -x '[1-9][0-9]*' || echo "$3"; }

    request_limit() { limit max-request-bytes ETCD_MAX_REQUEST_BYTES 1572864; }

    # Without this flag, etcdctl sends at most 2 MiB.
    can_send_large_requests() { etcdctl --max-request-bytes=1 version > /dev/null 2>&1; }

    # The task dump.

    # warn_of_accounts KIND names the users or the roles. A chart that sets ETCD_ROOT_PASSWORD creates root in each installation.
    warn_of_accounts() {
      if ! names=$(ask "$1" list 2>&1 < /dev/null); then
        warn "The dump has no $1s, and those of etcd cannot be listed: $(reason "$names")."
        return
      fi
      if [ -n "$(first_secret ETCD_ROOT_PASSWORD)" ]; then names=$(printf '%s\n' "$names" | grep -vx root || true); fi
      names=$(printf '%s\n' "$names" | awk 'NF && substr($0, 1, 1) != "{" { printf "%s%s", (count++ ? ", " : ""), $0 }')
      [ -z "$names" ] || warn "The dump lacks these $1s of etcd, which have to be created again after a restore: $names."
    }

    warn_of_omissions() {
      warn_of_accounts user
      warn_of_accounts role
      [ "$leased_keys" = 0 ] || warn "The dump lacks the keys that have a lease: $leased_keys in all, such as $leased_key."
      [ "$(setting enable-v2 ETCD_ENABLE_V2)" != true ] || warn "The dump lacks the keys of the v2 API, which --enable-v2 serves."
      if [ -n "$large_key" ] && [ "$(request_limit)" -gt 2097152 ] && ! can_send_large_requests; then
        warn "The value of $large_key may exceed 2 MiB. Such a value can be restored only in an image whose etcdctl has the flag --max-request-bytes."
      fi
    }

    dump() {
      if ! read_totals; then
        if is_refusal "$status"; then fail "etcd refuses the login: $(reason "$status"). $login_advice"; fi
        decline "$(reason "$status")"
      fi
      may_replace || require_finished_load
      echo "$HEADER etcd"
      print_requests put "$revision"
      warn_of_omissions
      echo "$END_MARK"
    }

    # The task load.

    # print_transactions ONLY_NEW groups the requests of its input within the server's limits. It prints the size of each transaction on a line before
    # it, and `end` for the end mark. If ONLY_NEW is true, a transaction changes nothing unless all of its keys are absent.
    print_transactions() {
      awk -v only_new="$1" -v end_mark="$END_MARK" -v mark="\"$LOAD_MARK\"" -v most_bytes="$(request_limit)" \
        -v most_requests="$(limit max-txn-ops ETCD_MAX_TXN_OPS 128)" '
        function commit(  n) {
          if (!count) return
          print bytes + 3
          print conditions
          for (n = 1; n <= count; n++) print requests[n]
          print "\n"
          count = bytes = 0
          conditions = ""
        }
        BEGIN { most_bytes = (most_bytes > 1572864 ? 1572864 : most_bytes) * 0.8 }
        $0 == end_mark { commit(); print "end"; exit }
        !match($0, "^(put|del) -- \"([^\"\\\\]|\\\\.)*\"") { exit }
        { key = substr($0, 8, RLENGTH - 7) }
        key != mark {
          condition = only_new == "true" ? "create(" key ") = \"0\"\n" : ""
          size = length(condition) + length($0) + 1
          if (count == most_requests || bytes + size > most_bytes) commit()
          conditions = conditions condition
          requests[++count] = $0
          bytes += size
        }'
    }

    # apply_requests ONLY_NEW. dd takes exactly one transaction from the pipe, which `head` would not.
    apply_requests() {
      print_transactions "$1" | {
        while read -r size; do
          [ "$size" != end ] || exit 0
          result=$(dd bs="$size" count=1 iflag=fullblock 2> /dev/null | ask txn 2>&1) || fail_load "etcd has rejected a transaction ($(reason "$result"))"
          case $result in *SUCCESS*) ;; *) fail_load "an application has written one of its keys to etcd meanwhile";; esac
        done
        fail_load "it is truncated or damaged"
      }
    }

    # The keys of the dump overwrite the old ones before any is deleted, so a truncated dump deletes nothing. Keys with a lease stay, because the
    # backup that precedes the load lacks them.
    replace_keys() {
      apply_requests false
      { print_requests del "$revision" && echo "$END_MARK"; } | apply_requests false
    }

    load() {
      [ -z "${GUARDIAN_DATABASE:-}" ] || fail "etcd has no databases, so only the whole dump can be restored. Nothing was changed."
      read_header etcd
      read_totals || refuse_unknown "the keys of etcd cannot be read ($(reason "$status"))"
      may_replace || [ "$keys" = 0 ] || refuse_data "$keys keys in etcd"
      alarms=$(ask alarm list 2>&1 < /dev/null) || fail "etcd accepts no writes: $(reason "$alarms"). Nothing was changed."
      case $alarms in *alarm:*) fail "etcd accepts no writes, because it has the alarm ${alarms##*alarm:}. Nothing was changed.";; esac
      if can_send_large_requests; then
        ETCDCTL_MAX_REQUEST_BYTES=$(($(request_limit) + 524288))
        export ETCDCTL_MAX_REQUEST_BYTES
      fi
      begin_load
      result=$(ask put "$LOAD_MARK" "$GUARDIAN_POD" 2>&1 < /dev/null) || fail_load "etcd accepts no writes ($(reason "$result"))"
      if may_replace; then replace_keys; else apply_requests true; fi
      result=$(ask del "$LOAD_MARK" 2>&1 < /dev/null) || fail_load "etcd has not removed the key $LOAD_MARK ($(reason "$result"))"
    }

    verify() {
      require_totals
      require_finished_load
      alarms=$(ask alarm list)
      [ -z "$alarms" ] || fail "The database is damaged or full: $alarms"
      print_requests put "$revision" > /dev/null
      report_content "$keys" "$keys keys"
    }

    # etcd has no databases, and its cluster ID is no identity of the data: an empty cluster with the same peer URLs gets the same one.
    # The size of etcd's file includes the history, and falls with each compaction. So the size is the number of keys times a nominal size.
    inventory() {
      require_totals
      read_status || fail "The status of etcd in $GUARDIAN_POD cannot be read: $(reason "$status")"
      printf 'version\t%s\n' "$(field Version | tr -d '"')"
      printf 'database\t\t%s\t%s\n' "$((keys * 1024))" "$keys"
    }

    require_server
    export ETCDCTL_COMMAND_TIMEOUT=30s
    run_task
  drill.sh: |
    #!/bin/sh
    # The commands of `guardian drill`, which runs them only in its own copy of the database.
    set -eu
    client_port=2379
    # etcdctl refuses a flag whose variable is set, too. The container may set these variables, so the scripts use no flags for them.
    export ETCDCTL_WRITE_OUT=simple

    # ask_local ARGUMENTS runs etcdctl against the member in this pod.
    ask_local() {
      ETCDCTL_ENDPOINTS="http://127.0.0.1:$client_port" etcdctl "$@"
    }

    # ask_hosts HOSTS ARGUMENTS runs etcdctl against any of these hosts, which are separated by spaces.
    ask_hosts() {
      endpoints=
      for host in $1; do endpoints="${endpoints:+$endpoints,}http://$host:$client_port"; done
      shift
      [ -n "$endpoints" ] && ETCDCTL_ENDPOINTS=$endpoints etcdctl "$@"
    }

    case $GUARDIAN_HOOK in
    drill.write) ask_hosts "$GUARDIAN_HOST" --command-timeout=2s put "guardian-drill/$GUARDIAN_NUMBER" yes;;
    drill.list)
      keys=$(ask_local get --prefix --keys-only guardian-drill/)
      echo "$keys" | sed -n 's,^guardian-drill/,,p';;
    # A learner does not count.
    drill.members) ask_local member list | awk -F', ' '$6 != "true" { print $3 }';;
    drill.fill)
      time=$(date +%s)
      # A request may have 1.5 MiB.
      for piece in $(seq "$GUARDIAN_MEGABYTES"); do
        head -c 750000 /dev/urandom | base64 | ask_local --command-timeout=30s put "guardian-filler/$time/$piece" > /dev/null
      done;;
    esac
