# Policy for the StatefulSet zookeeper, with ZooKeeper 3.8 and 3.9. Apply it before the StatefulSet.
# It is for a new ensemble: members that were set up in another way do not start with it.
# Each pod copies the data of the others before it gets a vote, and loses the vote before a scale-in removes the pod.
# ZooKeeper has to start with the configuration that configure.sh writes from /config/zoo.cfg, as in examples/zookeeper.
apiVersion: v1
kind: ConfigMap
metadata:
  name: zookeeper-policy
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
        retries: 5
      # It may have restarted before it got its vote.
      rejoin:
        script: vote.sh
        timeout: 5m
        retries: 5
      leave:
        script: remove.sh
        target: any
        timeout: 2m
        retries: 10
        backoff: 2s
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
  configure.sh: |
    #!/bin/bash
    # Writes the configuration. It names the list of members, which ZooKeeper keeps up to date.
    set -eu
    : "${CLIENT_SERVICE:=zookeeper-client}"
    data=/data/zookeeper id=$((GUARDIAN_ORDINAL + 1)) self=$GUARDIAN_POD.$GUARDIAN_SERVICE:2888:3888
    list=$(grep -s ^dynamicConfigFile= $data/zoo.cfg | cut -d= -f2)
    case $GUARDIAN_DATA in member) has_data=true;; unknown) has_data=$([ ! -d $data/version-2 ] || echo true);; *) has_data=;; esac
    if [ "$has_data" ] && [ ! -e $data/first ] && ! grep -qs "^server.$id=$self:participant" "$list"; then
      echo "this member was not set up by this script, which would take its vote: copy its data into an ensemble that is" >&2
      exit 1
    fi
    # With a volume that was restored from a snapshot, it would have forgotten what it has acknowledged.
    is_outdated() { [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ] && (exec 3<> /dev/tcp/$CLIENT_SERVICE/2181) 2> /dev/null; }
    if [ "$GUARDIAN_DATA" = left ] || is_outdated || ! grep -qs "^server.$id=$self:participant" "$list"; then
      list=$data/first
      # The list of a restored copy names the members of the original, which it would join. So its first pod makes a cluster of its own, too.
      if [[ "$GUARDIAN_ORDINAL/$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = 0/@(*/new|copy/unknown) ]]; then
        members="server.$id=$self:participant;2181"
        rm -f $data/zoo.cfg.dynamic*
      else
        until (exec 3<> /dev/tcp/$CLIENT_SERVICE/2181) 2> /dev/null; do sleep 1; done
        # A member whose volume is lost never comes back. An empty one that is taken for it could outvote what it has acknowledged.
        until others=$(zkCli.sh -server $CLIENT_SERVICE config | grep ^server) && ! grep "^server.$id=" <<< "$others"; do
          zkCli.sh -server $CLIENT_SERVICE reconfig -remove $id || sleep 1
        done
        # With this list it finds the others, and cannot elect anybody. It copies their data from the beginning.
        members=$others$'\n'"server.$id=$self:observer;2181"
        rm -rf $data
      fi
      mkdir -p $data
      echo $id > $data/myid
      echo "$members" > $list
    fi
    # ZooKeeper tells the others its address once, as DNS has it now. If that is still the one of the last pod, they can never answer. A pod may have several.
    until getent hosts "$GUARDIAN_POD.$GUARDIAN_SERVICE" | cut -d' ' -f1 | grep -xF "$(hostname -i | tr ' ' '\n')"; do sleep 1; done
    { cat /config/zoo.cfg; echo "dynamicConfigFile=$list"; } > $data/zoo.cfg.new
    mv $data/zoo.cfg.new $data/zoo.cfg
  vote.sh: |
    #!/bin/bash
    # Gives this pod a vote as soon as it has copied the data, because only then it serves clients.
    set -eu
    : "${CLIENT_SERVICE:=zookeeper-client}"
    member=server.$((GUARDIAN_ORDINAL + 1))=$GUARDIAN_POD.$GUARDIAN_SERVICE:2888:3888:participant
    # After a restart, it may have its vote already. It may also be the only one left, and go-on-alone.sh does not run beside this.
    list=$(sed -n 's/^dynamicConfigFile=//p' /data/zookeeper/zoo.cfg)
    if [ "$GUARDIAN_HOOK" = rejoin ] && grep -F "$member" "$list"; then exit 0; fi
    until (exec 3<> /dev/tcp/127.0.0.1/2181 && echo srvr >&3 && grep -q ^Mode <&3); do sleep 1; done
    until zkCli.sh -server $CLIENT_SERVICE config | grep -F "$member"; do
      zkCli.sh -server $CLIENT_SERVICE reconfig -add "$member;2181" || sleep 1
    done
  remove.sh: |
    #!/bin/bash
    # Any member can remove the one that goes.
    set -eu
    leaving=$((${GUARDIAN_ABOUT##*-} + 1))
    until members=$(zkCli.sh config | grep ^server) && ! grep "^server.$leaving=" <<< "$members"; do
      zkCli.sh reconfig -remove $leaving || sleep 1
    done
  role.sh: |
    #!/bin/bash
    # Prints `leader 3`, with an epoch that grows with each election, or `follower`.
    set -eu
    exec 3<> /dev/tcp/127.0.0.1/2181
    echo srvr >&3
    mode=
    while read -r key value; do
      case $key in
        Zxid:) epoch=$((value >> 32));;
        Mode:) mode=$value;;
      esac
    done <&3
    case $mode in
      "") echo "ZooKeeper serves nobody now" >&2; exit 1;;
      leader) echo "leader $epoch";;
      *) echo "$mode";;
    esac
  serves.sh: |
    #!/bin/bash
    exec 3<> /dev/tcp/127.0.0.1/2181
    echo srvr >&3
    if grep -q ^Mode <&3; then echo 1; else echo 0; fi
  go-on-alone.sh: |
    #!/bin/bash
    # Makes a cluster of this member alone, with the data that it has, if all others have lost theirs. They join it then.
    set -eu
    exec 3<> /dev/tcp/127.0.0.1/2181
    echo srvr >&3
    if grep ^Mode <&3; then exit; fi # enough of them are back
    if [ "$GUARDIAN_DATA" != member ] || [ -z "$GUARDIAN_PEERS" ] || [ "$GUARDIAN_NEW_PEERS" != "$GUARDIAN_PEERS" ]; then
      echo "this is no member, or other members still have their data, so they have to come back: of $GUARDIAN_PEERS, only these have none: $GUARDIAN_NEW_PEERS" >&2
      exit 1
    fi
    cd /data/zookeeper
    echo "server.$(cat myid)=$GUARDIAN_POD.$GUARDIAN_SERVICE:2888:3888:participant;2181" > first
    rm -f zoo.cfg.dynamic.next
    sed -i "s,^dynamicConfigFile=.*,dynamicConfigFile=$PWD/first," zoo.cfg
    # ZooKeeper starts again with this list. The script ends first, so that its success is known.
    setsid sh -c 'sleep 1; kill 1' > /dev/null 2>&1 &
