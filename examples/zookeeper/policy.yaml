# Policy for the StatefulSet zookeeper, with ZooKeeper 3.8 and 3.9. Apply it before the StatefulSet.
# It is for a new ensemble: members that were set up in another way do not start with it.
# Each pod copies the data of the others before it gets a vote, and loses the vote before a scale-in removes the pod.
# ZooKeeper has to start with the configuration that configure.sh writes from /config/zoo.cfg, as in examples/zookeeper.
apiVersion: v1
kind: ConfigMap
metadata:
  name: zookeeper-policy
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
        app: zookeeper
    protect:
      quorum: majority
      disruptionBudget: true
    role:
      script: role.sh
      every: 5s
    # Without their leader, the members serve nobody until they have elected another one. So it is the last to go, and they do that once.
    update: {strategy: guarded, last: "role:leader"}
    # zkCli.sh starts a Java of its own, which takes seconds on a busy machine.
    hooks:
      init:
        script: configure.sh
        timeout: 10m
        onFailure: block
      join:
        script: vote.sh
        timeout: 5m
        retries: 10
      # A member is back when it has synchronized with a leader. It may also have restarted before it got its vote.
      rejoin:
        script: vote.sh
        timeout: 5m
        retries: 10
      leave:
        script: remove.sh
        target: any
        timeout: 2m
        retries: 10
        backoff: 2s
    writes: {script: writes.sh, every: 10s, timeout: 8s}
    metrics:
    - name: zookeeper_serves
      type: gauge
      help: "1 if the member has a leader, so that clients can use it"
      every: 5s
      script: serves.sh
    # Once most volumes are lost, nobody can be elected any more. To decide yourself what to do then, remove the rule, and run the task by hand:
    # `guardian run zookeeper go-on-alone --pod POD`.
    rules:
    - name: majority-lost
      when: {metric: zookeeper_serves, below: 1, for: 15s}
      do: [{run: go-on-alone}]
    tasks:
      go-on-alone:
        script: go-on-alone.sh
        timeout: 1m
        retries: 20
        backoff: 10s
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  configure.sh: |
    #!/bin/bash
    # Writes the configuration before ZooKeeper starts. A member keeps its data and its vote, the first pod of a new ensemble is its only voter, and every
    # other pod starts as an observer. Data is deleted only after an ensemble with a quorum has confirmed that this pod is not a member.
    set -eu
    client_port=2181

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints the answer of the server in this pod to the four-letter command `srvr`. Fails if it does not answer.
    server_status() (
      exec 3<> /dev/tcp/127.0.0.1/$client_port || exit 1
      echo srvr >&3
      timeout 3 cat <&3
    )

    # status_field NAME STATUS prints a value of that answer. A server has a Mode only once it has synchronized with a leader, or in read-only mode.
    status_field() {
      sed -n "s/^$1: //p" <<< "$2"
    }

    # is_in_quorum STATUS succeeds if the server leads a majority, or follows a leader.
    is_in_quorum() {
      case $(status_field Mode "$1") in
        leader | follower | observer) return 0;;
        *) return 1;;
      esac
    }

    # says_it_has_no_quorum STATUS is not the opposite: an empty or unknown answer proves nothing.
    says_it_has_no_quorum() {
      [[ $1 = *"not currently serving requests"* || $1 = *"Mode: read-only"* ]]
    }
    data=/data/zookeeper
    # ZooKeeper starts with this member list until it has written one of its own.
    initial_list=$data/first
    server_id=$((GUARDIAN_ORDINAL + 1))
    server=server.$server_id=$GUARDIAN_POD.$GUARDIAN_SERVICE:2888:3888

    # Prints the path of the dynamic configuration, which is the member list that ZooKeeper keeps. Prints nothing without a zoo.cfg.
    current_list() {
      if [ -e "$data/zoo.cfg" ]; then sed -n 's/^dynamicConfigFile=//p' "$data/zoo.cfg"; fi
    }

    # is_listed_as ROLE FILE succeeds if a member list has this pod as a participant, which votes, or as an observer.
    is_listed_as() {
      grep -qsF "$server:$1" "$2"
    }

    has_data() {
      compgen -G "$data/version-2/snapshot.*" > /dev/null || compgen -G "$data/version-2/log.*" > /dev/null
    }

    # Succeeds if the guardian knows that every other pod has a volume without a member's data.
    is_last_member_with_data() {
      [ "$GUARDIAN_DATA" = member ] && [ -n "$GUARDIAN_PEERS" ] && [ "$GUARDIAN_NEW_PEERS" = "$GUARDIAN_PEERS" ]
    }

    # zk HOST COMMAND runs a command of ZooKeeper's client. The port is tried first, because starting Java takes seconds.
    zk() {
      timeout 3 bash -c "exec 3<> /dev/tcp/$1/$client_port" 2> /dev/null && zkCli.sh -server "$1:$client_port" "${@:2}"
    }

    # ensemble_members HOST prints the member list. It needs a session, which only an ensemble with a quorum grants.
    ensemble_members() {
      zk "$1" config | grep '^server\.'
    }

    # remove_member HOST ID succeeds once the ensemble has confirmed that it has no such member, and leaves its list in `members`.
    remove_member() {
      members=$(ensemble_members "$1") || return 1
      require_own_ensemble "$1" "$members"
      if grep -q "^server\.$2=" <<< "$members"; then
        zk "$1" reconfig -remove "$2" || return 1
        members=$(ensemble_members "$1") || return 1
      fi
      ! grep -q "^server\.$2=" <<< "$members"
    }

    # require_own_ensemble HOST MEMBERS keeps a wrong Service name from changing another ensemble.
    require_own_ensemble() {
      grep -q "=$GUARDIAN_SET-[0-9]*\.$GUARDIAN_SERVICE:" <<< "$2" ||
        fail "$1 leads to an ensemble without any pod of the StatefulSet $GUARDIAN_SET. Nothing was changed. Check with.clientService in the policy."
    }

    # wait_at_most SECONDS sets the deadline of pause_or_fail.
    wait_at_most() {
      deadline=$((SECONDS + $1))
    }

    # pause_or_fail MESSAGE waits for a second, or ends the script if the deadline has passed.
    pause_or_fail() {
      [ "$SECONDS" -lt "$deadline" ] || fail "$*"
      sleep 1
    }

    : "${CLIENT_SERVICE:=zookeeper-client}"
    settings=/config/zoo.cfg
    list=$(current_list)

    may_create_the_ensemble() {
      [ "$GUARDIAN_ORDINAL" = "${GUARDIAN_FIRST_ORDINAL:-0}" ] && [ -z "$GUARDIAN_READY_PEERS" ]
    }

    is_voter_with_data() {
      has_data && is_listed_as participant "$list"
    }

    # `guardian adopt` can declare a volume to be a member's before its observer has started for the first time.
    has_not_started_as_observer() {
      is_listed_as observer "$initial_list" && [ "${list:-$initial_list}" = "$initial_list" ]
    }

    # write_initial_list MEMBERS
    write_initial_list() {
      mkdir -p "$data"
      echo "$server_id" > "$data/myid"
      echo "$1" > "$initial_list"
      list=$initial_list
    }

    # The data stays. The member lists of a restored copy name the servers of the original, which this pod would contact.
    create_the_ensemble() {
      rm -f "$data"/zoo.cfg.dynamic*
      write_initial_list "$server:participant;$client_port"
    }

    # Old transaction logs outside of the data folder would be replayed over the copy.
    require_no_logs_elsewhere() {
      local logs
      logs=$(sed -n 's/^dataLogDir=//p' "$settings")
      if [[ -n $logs && $logs/ != "$data"/* ]] && compgen -G "$logs/version-2/log.*" > /dev/null; then
        fail "$GUARDIAN_POD has to copy the data again, but dataLogDir ($logs) has old transaction logs, which this policy does not delete." \
          "Nothing was changed. If the other members have a quorum, delete the PVCs and the pod."
      fi
    }

    # A server that has lost transactions must not vote under its old id: it could elect a leader that lacks acknowledged writes. So it is removed, and
    # starts as an observer, which copies all data.
    join_as_observer() {
      local advice="Look at the other pods with: guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET."
      if [ -n "$GUARDIAN_READY_PEERS" ]; then
        advice="These pods are ready: $GUARDIAN_READY_PEERS. Check that a NetworkPolicy or a service mesh lets init containers reach"
        advice+=" $CLIENT_SERVICE:$client_port, and that zkCli.sh may run reconfig."
      elif [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ]; then
        advice="This volume was restored, and may lack acknowledged writes. If the others cannot get a quorum without it, accept that loss with:"
        advice+=" guardian adopt -n $GUARDIAN_NAMESPACE $GUARDIAN_SET --bootstrapped."
      fi
      require_no_logs_elsewhere
      echo "Waiting until the ensemble has a quorum without $GUARDIAN_POD."
      wait_at_most 240
      until remove_member "$CLIENT_SERVICE" "$server_id"; do
        pause_or_fail "$GUARDIAN_POD cannot join, because no ensemble has confirmed that it has a quorum without this pod. Nothing was deleted. $advice"
      done
      rm -rf "$data"
      write_initial_list "$members"$'\n'"$server:observer;$client_port"
    }

    # The volume is a member's, or the guardian cannot tell.
    continue_with_the_data() {
      if is_voter_with_data; then return; fi
      if ! is_listed_as "" "$initial_list"; then
        fail "The data in $data was not set up by this script for $GUARDIAN_POD. Nothing was changed. Copy its znodes into an ensemble that this policy" \
          "has created. If the other members have all data, delete the PVC and the pod instead."
      fi
      if ! grep -qs '^server\.' "$list"; then
        fail "Cannot read the member list \"$list\" that $data/zoo.cfg should name, so it is unknown whether $GUARDIAN_POD votes. Nothing was changed." \
          "Check the volume and its permissions. If the other members have a quorum, you can delete the PVC and the pod: it then joins again."
      fi
      # Its own member list says that it has no vote.
      join_as_observer
    }

    dns_has_an_address_of_this_pod() {
      local in_dns address
      in_dns=$(getent hosts "$GUARDIAN_POD.$GUARDIAN_SERVICE" | cut -d' ' -f1)
      for address in $(hostname -i); do
        if grep -qxF "$address" <<< "$in_dns"; then return 0; fi
      done
      return 1
    }

    [ -r "$settings" ] || fail "Cannot read $settings. Mount a ConfigMap with ZooKeeper's settings there, as in examples/zookeeper."

    case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
      member/*)
        if has_data; then
          continue_with_the_data
        elif has_not_started_as_observer; then
          join_as_observer
        else
          fail "$data/version-2 has no snapshot and no transaction log, although this volume should hold the data of a member. ZooKeeper is not started," \
            "because it would be empty. Check the volume mount. If the data is really lost, delete the PVC and the pod $GUARDIAN_POD: it then joins again."
        fi;;
      unknown/*)
        if has_data; then continue_with_the_data; else join_as_observer; fi;;
      left/* | copy/exists)
        join_as_observer;;
      *)
        if is_voter_with_data; then
          echo "$GUARDIAN_POD has data and a vote already."
        elif may_create_the_ensemble && [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = new/new ]; then
          create_the_ensemble
        elif may_create_the_ensemble && [ "$GUARDIAN_DATA" = copy ]; then
          has_data || fail "The restored volume of $GUARDIAN_POD has no data in $data/version-2. No ensemble is created, because the other pods would" \
            "replace their data by an empty copy. Restore this volume from the snapshot of another member."
          create_the_ensemble
        else
          join_as_observer
        fi;;
    esac

    # ZooKeeper resolves its own name once, and tells the others that address. If it is still that of the previous pod, they can never answer.
    wait_at_most 120
    until dns_has_an_address_of_this_pod; do
      pause_or_fail "$GUARDIAN_POD.$GUARDIAN_SERVICE does not resolve to an address of this pod. Check that the Service $GUARDIAN_SERVICE has" \
        "publishNotReadyAddresses: true, and that a NetworkPolicy or a service mesh lets init containers reach DNS."
    done

    {
      cat "$settings"
      # The settings may lack a final line break.
      [ -z "$(tail -c 1 "$settings")" ] || echo
      echo "dynamicConfigFile=$list"
    } > "$data/zoo.cfg.new"
    mv "$data/zoo.cfg.new" "$data/zoo.cfg"
  vote.sh: |
    #!/bin/bash
    # Succeeds once this server has synchronized with a leader and votes. An observer gets its vote as soon as it has copied the data.
    set -eu
    client_port=2181

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints the answer of the server in this pod to the four-letter command `srvr`. Fails if it does not answer.
    server_status() (
      exec 3<> /dev/tcp/127.0.0.1/$client_port || exit 1
      echo srvr >&3
      timeout 3 cat <&3
    )

    # status_field NAME STATUS prints a value of that answer. A server has a Mode only once it has synchronized with a leader, or in read-only mode.
    status_field() {
      sed -n "s/^$1: //p" <<< "$2"
    }

    # is_in_quorum STATUS succeeds if the server leads a majority, or follows a leader.
    is_in_quorum() {
      case $(status_field Mode "$1") in
        leader | follower | observer) return 0;;
        *) return 1;;
      esac
    }

    # says_it_has_no_quorum STATUS is not the opposite: an empty or unknown answer proves nothing.
    says_it_has_no_quorum() {
      [[ $1 = *"not currently serving requests"* || $1 = *"Mode: read-only"* ]]
    }
    data=/data/zookeeper
    # ZooKeeper starts with this member list until it has written one of its own.
    initial_list=$data/first
    server_id=$((GUARDIAN_ORDINAL + 1))
    server=server.$server_id=$GUARDIAN_POD.$GUARDIAN_SERVICE:2888:3888

    # Prints the path of the dynamic configuration, which is the member list that ZooKeeper keeps. Prints nothing without a zoo.cfg.
    current_list() {
      if [ -e "$data/zoo.cfg" ]; then sed -n 's/^dynamicConfigFile=//p' "$data/zoo.cfg"; fi
    }

    # is_listed_as ROLE FILE succeeds if a member list has this pod as a participant, which votes, or as an observer.
    is_listed_as() {
      grep -qsF "$server:$1" "$2"
    }

    has_data() {
      compgen -G "$data/version-2/snapshot.*" > /dev/null || compgen -G "$data/version-2/log.*" > /dev/null
    }

    # Succeeds if the guardian knows that every other pod has a volume without a member's data.
    is_last_member_with_data() {
      [ "$GUARDIAN_DATA" = member ] && [ -n "$GUARDIAN_PEERS" ] && [ "$GUARDIAN_NEW_PEERS" = "$GUARDIAN_PEERS" ]
    }

    # zk HOST COMMAND runs a command of ZooKeeper's client. The port is tried first, because starting Java takes seconds.
    zk() {
      timeout 3 bash -c "exec 3<> /dev/tcp/$1/$client_port" 2> /dev/null && zkCli.sh -server "$1:$client_port" "${@:2}"
    }

    # ensemble_members HOST prints the member list. It needs a session, which only an ensemble with a quorum grants.
    ensemble_members() {
      zk "$1" config | grep '^server\.'
    }

    # remove_member HOST ID succeeds once the ensemble has confirmed that it has no such member, and leaves its list in `members`.
    remove_member() {
      members=$(ensemble_members "$1") || return 1
      require_own_ensemble "$1" "$members"
      if grep -q "^server\.$2=" <<< "$members"; then
        zk "$1" reconfig -remove "$2" || return 1
        members=$(ensemble_members "$1") || return 1
      fi
      ! grep -q "^server\.$2=" <<< "$members"
    }

    # require_own_ensemble HOST MEMBERS keeps a wrong Service name from changing another ensemble.
    require_own_ensemble() {
      grep -q "=$GUARDIAN_SET-[0-9]*\.$GUARDIAN_SERVICE:" <<< "$2" ||
        fail "$1 leads to an ensemble without any pod of the StatefulSet $GUARDIAN_SET. Nothing was changed. Check with.clientService in the policy."
    }

    # wait_at_most SECONDS sets the deadline of pause_or_fail.
    wait_at_most() {
      deadline=$((SECONDS + $1))
    }

    # pause_or_fail MESSAGE waits for a second, or ends the script if the deadline has passed.
    pause_or_fail() {
      [ "$SECONDS" -lt "$deadline" ] || fail "$*"
      sleep 1
    }

    : "${CLIENT_SERVICE:=zookeeper-client}"

    # After a synchronization, the member list on the volume is that of the leader. Reading it saves the start of Java after each restart.
    has_vote() {
      if [ "$GUARDIAN_HOOK" = rejoin ] && is_listed_as participant "$(current_list)"; then return 0; fi
      members=$(ensemble_members "$CLIENT_SERVICE") || return 1
      require_own_ensemble "$CLIENT_SERVICE" "$members"
      if grep -qF "$server:participant" <<< "$members"; then return 0; fi
      # The next round reads the list again, because zkCli.sh can end with 0 after an error.
      zk "$CLIENT_SERVICE" reconfig -add "$server:participant;$client_port"
      return 1
    }

    # The server is asked again at the end, because it looks for the leader anew when its role changes.
    votes_and_has_caught_up() {
      is_in_quorum "$(server_status)" && has_vote || return 1
      case $(status_field Mode "$(server_status)") in
        leader | follower) return 0;;
        *) return 1;;
      esac
    }

    # Each attempt is short, so that the next one learns whether the other members have lost their volumes meanwhile.
    wait_at_most 60
    until votes_and_has_caught_up; do
      # The task go-on-alone repairs this outage, and it cannot start while this hook runs.
      if is_last_member_with_data; then
        echo "No other pod has data, so $GUARDIAN_POD has nothing to catch up with."
        exit 0
      fi
      pause_or_fail "$GUARDIAN_POD is not a voting member that has synchronized with a leader. Check that a majority of the members runs, and read the log" \
        "of this pod."
    done
  remove.sh: |
    #!/bin/bash
    # Removes the member that leaves. This runs in any other member.
    set -eu
    client_port=2181

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints the answer of the server in this pod to the four-letter command `srvr`. Fails if it does not answer.
    server_status() (
      exec 3<> /dev/tcp/127.0.0.1/$client_port || exit 1
      echo srvr >&3
      timeout 3 cat <&3
    )

    # status_field NAME STATUS prints a value of that answer. A server has a Mode only once it has synchronized with a leader, or in read-only mode.
    status_field() {
      sed -n "s/^$1: //p" <<< "$2"
    }

    # is_in_quorum STATUS succeeds if the server leads a majority, or follows a leader.
    is_in_quorum() {
      case $(status_field Mode "$1") in
        leader | follower | observer) return 0;;
        *) return 1;;
      esac
    }

    # says_it_has_no_quorum STATUS is not the opposite: an empty or unknown answer proves nothing.
    says_it_has_no_quorum() {
      [[ $1 = *"not currently serving requests"* || $1 = *"Mode: read-only"* ]]
    }
    data=/data/zookeeper
    # ZooKeeper starts with this member list until it has written one of its own.
    initial_list=$data/first
    server_id=$((GUARDIAN_ORDINAL + 1))
    server=server.$server_id=$GUARDIAN_POD.$GUARDIAN_SERVICE:2888:3888

    # Prints the path of the dynamic configuration, which is the member list that ZooKeeper keeps. Prints nothing without a zoo.cfg.
    current_list() {
      if [ -e "$data/zoo.cfg" ]; then sed -n 's/^dynamicConfigFile=//p' "$data/zoo.cfg"; fi
    }

    # is_listed_as ROLE FILE succeeds if a member list has this pod as a participant, which votes, or as an observer.
    is_listed_as() {
      grep -qsF "$server:$1" "$2"
    }

    has_data() {
      compgen -G "$data/version-2/snapshot.*" > /dev/null || compgen -G "$data/version-2/log.*" > /dev/null
    }

    # Succeeds if the guardian knows that every other pod has a volume without a member's data.
    is_last_member_with_data() {
      [ "$GUARDIAN_DATA" = member ] && [ -n "$GUARDIAN_PEERS" ] && [ "$GUARDIAN_NEW_PEERS" = "$GUARDIAN_PEERS" ]
    }

    # zk HOST COMMAND runs a command of ZooKeeper's client. The port is tried first, because starting Java takes seconds.
    zk() {
      timeout 3 bash -c "exec 3<> /dev/tcp/$1/$client_port" 2> /dev/null && zkCli.sh -server "$1:$client_port" "${@:2}"
    }

    # ensemble_members HOST prints the member list. It needs a session, which only an ensemble with a quorum grants.
    ensemble_members() {
      zk "$1" config | grep '^server\.'
    }

    # remove_member HOST ID succeeds once the ensemble has confirmed that it has no such member, and leaves its list in `members`.
    remove_member() {
      members=$(ensemble_members "$1") || return 1
      require_own_ensemble "$1" "$members"
      if grep -q "^server\.$2=" <<< "$members"; then
        zk "$1" reconfig -remove "$2" || return 1
        members=$(ensemble_members "$1") || return 1
      fi
      ! grep -q "^server\.$2=" <<< "$members"
    }

    # require_own_ensemble HOST MEMBERS keeps a wrong Service name from changing another ensemble.
    require_own_ensemble() {
      grep -q "=$GUARDIAN_SET-[0-9]*\.$GUARDIAN_SERVICE:" <<< "$2" ||
        fail "$1 leads to an ensemble without any pod of the StatefulSet $GUARDIAN_SET. Nothing was changed. Check with.clientService in the policy."
    }

    # wait_at_most SECONDS sets the deadline of pause_or_fail.
    wait_at_most() {
      deadline=$((SECONDS + $1))
    }

    # pause_or_fail MESSAGE waits for a second, or ends the script if the deadline has passed.
    pause_or_fail() {
      [ "$SECONDS" -lt "$deadline" ] || fail "$*"
      sleep 1
    }

    leaving_id=$((${GUARDIAN_ABOUT##*-} + 1))
    wait_at_most 90
    until remove_member 127.0.0.1 "$leaving_id"; do
      pause_or_fail "The ensemble has not confirmed the removal of $GUARDIAN_ABOUT (server.$leaving_id). Check that it has a quorum, and that zkCli.sh may" \
        "run reconfig."
    done
  role.sh: |
    #!/bin/bash
    # Prints the mode of the server, such as `follower`. The leader adds its epoch, which grows with each election: `leader 3`.
    set -eu
    client_port=2181

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints the answer of the server in this pod to the four-letter command `srvr`. Fails if it does not answer.
    server_status() (
      exec 3<> /dev/tcp/127.0.0.1/$client_port || exit 1
      echo srvr >&3
      timeout 3 cat <&3
    )

    # status_field NAME STATUS prints a value of that answer. A server has a Mode only once it has synchronized with a leader, or in read-only mode.
    status_field() {
      sed -n "s/^$1: //p" <<< "$2"
    }

    # is_in_quorum STATUS succeeds if the server leads a majority, or follows a leader.
    is_in_quorum() {
      case $(status_field Mode "$1") in
        leader | follower | observer) return 0;;
        *) return 1;;
      esac
    }

    # says_it_has_no_quorum STATUS is not the opposite: an empty or unknown answer proves nothing.
    says_it_has_no_quorum() {
      [[ $1 = *"not currently serving requests"* || $1 = *"Mode: read-only"* ]]
    }

    status=$(server_status)
    mode=$(status_field Mode "$status")
    case $mode in
      "") fail "ZooKeeper serves no clients in $GUARDIAN_POD, because it has not synchronized with a leader.";;
      # The epoch is the upper half of a transaction id.
      leader) echo "leader $(($(status_field Zxid "$status") >> 32))";;
      *) echo "$mode";;
    esac
  serves.sh: |
    #!/bin/bash
    # Prints the metric zookeeper_serves. A server that does not answer has no value.
    set -eu
    client_port=2181

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints the answer of the server in this pod to the four-letter command `srvr`. Fails if it does not answer.
    server_status() (
      exec 3<> /dev/tcp/127.0.0.1/$client_port || exit 1
      echo srvr >&3
      timeout 3 cat <&3
    )

    # status_field NAME STATUS prints a value of that answer. A server has a Mode only once it has synchronized with a leader, or in read-only mode.
    status_field() {
      sed -n "s/^$1: //p" <<< "$2"
    }

    # is_in_quorum STATUS succeeds if the server leads a majority, or follows a leader.
    is_in_quorum() {
      case $(status_field Mode "$1") in
        leader | follower | observer) return 0;;
        *) return 1;;
      esac
    }

    # says_it_has_no_quorum STATUS is not the opposite: an empty or unknown answer proves nothing.
    says_it_has_no_quorum() {
      [[ $1 = *"not currently serving requests"* || $1 = *"Mode: read-only"* ]]
    }

    status=$(server_status)
    if is_in_quorum "$status"; then echo 1; else echo 0; fi
  writes.sh: |
    #!/bin/bash
    # Succeeds if the ensemble accepts writes through this server. It opens a session and closes it again. Both are transactions, which the leader and a
    # majority have to log, and they leave no znode. This proves nothing about ACLs and quotas. With localSessionsEnabled, sessions are no transactions,
    # and this only proves that the server has a leader.
    set -eu
    client_port=2181

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints the answer of the server in this pod to the four-letter command `srvr`. Fails if it does not answer.
    server_status() (
      exec 3<> /dev/tcp/127.0.0.1/$client_port || exit 1
      echo srvr >&3
      timeout 3 cat <&3
    )

    # status_field NAME STATUS prints a value of that answer. A server has a Mode only once it has synchronized with a leader, or in read-only mode.
    status_field() {
      sed -n "s/^$1: //p" <<< "$2"
    }

    # is_in_quorum STATUS succeeds if the server leads a majority, or follows a leader.
    is_in_quorum() {
      case $(status_field Mode "$1") in
        leader | follower | observer) return 0;;
        *) return 1;;
      esac
    }

    # says_it_has_no_quorum STATUS is not the opposite: an empty or unknown answer proves nothing.
    says_it_has_no_quorum() {
      [[ $1 = *"not currently serving requests"* || $1 = *"Mode: read-only"* ]]
    }

    # send_integers NUMBERS writes each as 32 bits, the high byte first. zkCli.sh would take seconds, so this script speaks the client protocol itself.
    send_integers() {
      local number bytes escaped=
      for number; do
        printf -v bytes '\\x%02x' $((number >> 24 & 255)) $((number >> 16 & 255)) $((number >> 8 & 255)) $((number & 255))
        escaped+=$bytes
      done
      printf %b "$escaped" >&3
    }

    opens_a_session() {
      local answer
      exec 3<> /dev/tcp/127.0.0.1/$client_port
      # The length, the protocol version, the last zxid (two integers), the timeout in ms, the session id (two), and an empty password of 16 bytes.
      send_integers 44 0 0 0 10000 0 0 16 0 0 0 0
      # The answer has 40 bytes or more. It begins with its length, the protocol version, and the timeout, which is 0 if the session is refused.
      read -ra answer <<< "$(timeout 4 head -c 40 <&3 | od -An -v -tx4 | tr '\n' ' ')"
      [ "${#answer[@]}" = 10 ] && [ "${answer[2]}" != 00000000 ]
    }

    close_the_session() {
      # The length, a request number, and the operation closeSession.
      send_integers 8 1 -11
      # The server closes the connection. If it does not, the session expires.
      timeout 1 cat <&3 > /dev/null || true
    }

    status=$(server_status) || fail "ZooKeeper does not answer in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    if says_it_has_no_quorum "$status"; then
      fail "ZooKeeper has no quorum: $GUARDIAN_POD has no leader. Bring back the members that are down: kubectl get pods -n $GUARDIAN_NAMESPACE"
    fi
    opens_a_session || fail "ZooKeeper has not committed a new session of $GUARDIAN_POD: a majority does not answer, or its disks are slow or full." \
      "Read the log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    close_the_session
  go-on-alone.sh: |
    #!/bin/bash
    # Makes this member the only voter, with the data that it has, if all other members have lost their volumes. They then join it. Writes that had not
    # reached this member are lost with those volumes.
    set -eu
    client_port=2181

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints the answer of the server in this pod to the four-letter command `srvr`. Fails if it does not answer.
    server_status() (
      exec 3<> /dev/tcp/127.0.0.1/$client_port || exit 1
      echo srvr >&3
      timeout 3 cat <&3
    )

    # status_field NAME STATUS prints a value of that answer. A server has a Mode only once it has synchronized with a leader, or in read-only mode.
    status_field() {
      sed -n "s/^$1: //p" <<< "$2"
    }

    # is_in_quorum STATUS succeeds if the server leads a majority, or follows a leader.
    is_in_quorum() {
      case $(status_field Mode "$1") in
        leader | follower | observer) return 0;;
        *) return 1;;
      esac
    }

    # says_it_has_no_quorum STATUS is not the opposite: an empty or unknown answer proves nothing.
    says_it_has_no_quorum() {
      [[ $1 = *"not currently serving requests"* || $1 = *"Mode: read-only"* ]]
    }
    data=/data/zookeeper
    # ZooKeeper starts with this member list until it has written one of its own.
    initial_list=$data/first
    server_id=$((GUARDIAN_ORDINAL + 1))
    server=server.$server_id=$GUARDIAN_POD.$GUARDIAN_SERVICE:2888:3888

    # Prints the path of the dynamic configuration, which is the member list that ZooKeeper keeps. Prints nothing without a zoo.cfg.
    current_list() {
      if [ -e "$data/zoo.cfg" ]; then sed -n 's/^dynamicConfigFile=//p' "$data/zoo.cfg"; fi
    }

    # is_listed_as ROLE FILE succeeds if a member list has this pod as a participant, which votes, or as an observer.
    is_listed_as() {
      grep -qsF "$server:$1" "$2"
    }

    has_data() {
      compgen -G "$data/version-2/snapshot.*" > /dev/null || compgen -G "$data/version-2/log.*" > /dev/null
    }

    # Succeeds if the guardian knows that every other pod has a volume without a member's data.
    is_last_member_with_data() {
      [ "$GUARDIAN_DATA" = member ] && [ -n "$GUARDIAN_PEERS" ] && [ "$GUARDIAN_NEW_PEERS" = "$GUARDIAN_PEERS" ]
    }

    # zk HOST COMMAND runs a command of ZooKeeper's client. The port is tried first, because starting Java takes seconds.
    zk() {
      timeout 3 bash -c "exec 3<> /dev/tcp/$1/$client_port" 2> /dev/null && zkCli.sh -server "$1:$client_port" "${@:2}"
    }

    # ensemble_members HOST prints the member list. It needs a session, which only an ensemble with a quorum grants.
    ensemble_members() {
      zk "$1" config | grep '^server\.'
    }

    # remove_member HOST ID succeeds once the ensemble has confirmed that it has no such member, and leaves its list in `members`.
    remove_member() {
      members=$(ensemble_members "$1") || return 1
      require_own_ensemble "$1" "$members"
      if grep -q "^server\.$2=" <<< "$members"; then
        zk "$1" reconfig -remove "$2" || return 1
        members=$(ensemble_members "$1") || return 1
      fi
      ! grep -q "^server\.$2=" <<< "$members"
    }

    # require_own_ensemble HOST MEMBERS keeps a wrong Service name from changing another ensemble.
    require_own_ensemble() {
      grep -q "=$GUARDIAN_SET-[0-9]*\.$GUARDIAN_SERVICE:" <<< "$2" ||
        fail "$1 leads to an ensemble without any pod of the StatefulSet $GUARDIAN_SET. Nothing was changed. Check with.clientService in the policy."
    }

    # wait_at_most SECONDS sets the deadline of pause_or_fail.
    wait_at_most() {
      deadline=$((SECONDS + $1))
    }

    # pause_or_fail MESSAGE waits for a second, or ends the script if the deadline has passed.
    pause_or_fail() {
      [ "$SECONDS" -lt "$deadline" ] || fail "$*"
      sleep 1
    }

    status=$(server_status) || status=
    if is_in_quorum "$status"; then
      echo "$GUARDIAN_POD has a leader again, so there is nothing to do."
      exit 0
    fi
    says_it_has_no_quorum "$status" || fail "ZooKeeper does not answer in $GUARDIAN_POD, so it is unknown whether it has a quorum. Nothing was changed."
    if [ "$GUARDIAN_DATA" != member ] || ! has_data; then
      fail "$data is not known to hold the data of a member (the volume is \"$GUARDIAN_DATA\"). Nothing was changed."
    fi
    is_last_member_with_data || fail "Other members may still have their data, so they have to come back. The other pods are: ${GUARDIAN_PEERS:-none}." \
      "Those without data are: ${GUARDIAN_NEW_PEERS:-none}."

    echo "$server:participant;$client_port" > "$initial_list"
    # A reconfiguration that was proposed and not committed would need the old majority.
    rm -f "$data/zoo.cfg.dynamic.next"
    sed -i "s,^dynamicConfigFile=.*,dynamicConfigFile=$initial_list," "$data/zoo.cfg"

    # The container restarts with this member list. This script ends first, so that the guardian learns of its success.
    setsid sh -c 'sleep 1; kill 1' > /dev/null 2>&1 &
  drill.sh: |
    #!/bin/bash
    # The commands of `guardian drill`, which runs them only in its own copy of the database. zkCli.sh would need seconds for each
    # write, so the clients speak ZooKeeper's protocol.
    set -euo pipefail
    client_port=2181

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints the answer of the server in this pod to the four-letter command `srvr`. Fails if it does not answer.
    server_status() (
      exec 3<> /dev/tcp/127.0.0.1/$client_port || exit 1
      echo srvr >&3
      timeout 3 cat <&3
    )

    # status_field NAME STATUS prints a value of that answer. A server has a Mode only once it has synchronized with a leader, or in read-only mode.
    status_field() {
      sed -n "s/^$1: //p" <<< "$2"
    }

    # is_in_quorum STATUS succeeds if the server leads a majority, or follows a leader.
    is_in_quorum() {
      case $(status_field Mode "$1") in
        leader | follower | observer) return 0;;
        *) return 1;;
      esac
    }

    # says_it_has_no_quorum STATUS is not the opposite: an empty or unknown answer proves nothing.
    says_it_has_no_quorum() {
      [[ $1 = *"not currently serving requests"* || $1 = *"Mode: read-only"* ]]
    }
    NODE_EXISTS=-110

    # These functions print escapes for `printf %b`.
    int() { printf '\\x%02x' $(($1 >> 24 & 255)) $(($1 >> 16 & 255)) $(($1 >> 8 & 255)) $(($1 & 255)); }
    text() { printf %s "$(int ${#1})$1"; }

    # receive COUNT sets `bytes` to the next bytes of the connection.
    receive() {
      read -ra bytes < <(dd bs=1 count="$1" <&3 2> /dev/null | od -An -v -tu1 -w"$1") && ((${#bytes[@]} == $1)) && return
      fail "ZooKeeper has closed the connection"
    }

    # open_session HOST asks for a session with a timeout of 10 s.
    open_session() {
      exec 3<> "/dev/tcp/$1/$client_port"
      printf %b "$(int 45; int 0; int 0; int 0; int 10000; int 0; int 0; int 16; int 0; int 0; int 0; int 0)\\x00" >&3
      receive 41
    }

    # create PATH SIZE creates a znode with random data. It may exist already, because the answer to an earlier request was lost.
    create() {
      local error
      {
        printf %b "$(int $((47 + ${#1} + $2)); int 1; int 1; text "$1"; int "$2")"
        if (($2 > 0)); then head -c "$2" /dev/urandom; fi
        printf %b "$(int 1; int 31; text world; text anyone; int 0)"
      } >&3
      receive 20
      error=$((bytes[19] - (bytes[16] > 127 ? 256 : 0)))
      if ((error == 0)); then receive $((4 + ${#1})); elif ((error != NODE_EXISTS)); then fail "ZooKeeper answers with the error $error"; fi
    }

    case $GUARDIAN_HOOK in
    drill.write) open_session "$GUARDIAN_HOST"; create "/drill-$GUARDIAN_NUMBER" 0;;
    drill.session)
      open_session "$GUARDIAN_HOST"
      while read -r number; do create "/drill-$number" 0; echo "$number"; done;;
    drill.list) zkCli.sh ls / | grep -o 'drill-[0-9]\+' | cut -d- -f2;;
    drill.members) zkCli.sh config | grep '^server.*:participant;';;
    drill.fill)
      open_session 127.0.0.1
      time=$(date +%s)
      # A znode holds less than 1 MiB.
      for piece in $(seq "$GUARDIAN_MEGABYTES"); do create "/filler-$time-$piece" 1000000; done;;
    esac
