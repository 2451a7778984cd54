# Policy for the StatefulSet etcd, with etcd 3.4 to 3.7. Apply it before the StatefulSet.
# Each pod is added to the cluster before its etcd starts, and leaves it before a scale-in removes the pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: etcd-policy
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
        retries: 5
      # It may have restarted before it got its vote.
      rejoin:
        script: promote.sh
        timeout: 5m
        retries: 5
      leave:
        script: remove.sh
        target: any
        timeout: 60s
        retries: 10
        backoff: 2s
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
      go-on-alone:
        script: go-on-alone.sh
        timeout: 5m
        retries: 20
        backoff: 10s
  add.sh: |
    #!/bin/sh
    # Adds this pod to the cluster, unless its volume belongs to a member already.
    set -eu
    url=$ETCD_INITIAL_ADVERTISE_PEER_URLS
    for peer in $GUARDIAN_PEERS; do others="${others:+$others,}http://$peer:2379"; done
    export ETCDCTL_ENDPOINTS="${others:-}"
    # With a volume that was restored from a snapshot, it would have forgotten what it has acknowledged.
    is_outdated() { [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ] && etcdctl get /; }
    if [ "$GUARDIAN_DATA" = left ] || is_outdated; then rm -rf "$ETCD_DATA_DIR"; fi
    # Restored data names the members of the cluster that it is from, which this pod would join. So the first pod makes a cluster of its own from it, and the
    # others copy that. It has all that was written until 100 ms before the snapshot.
    own=$ETCD_DATA_DIR.own
    take() { if [ -d "$own" ]; then rm -rf "$ETCD_DATA_DIR"; mv "$own" "$ETCD_DATA_DIR"; fi; }
    take
    if [ "$GUARDIAN_DATA" != member ] && [ -d "$ETCD_DATA_DIR" ] && ! grep -qF "$url" "$ETCD_DATA_DIR/member/snap/db"; then
      case $GUARDIAN_ORDINAL/$GUARDIAN_DATA/$GUARDIAN_CLUSTER in
        */unknown/*) echo "this is the data of another cluster, and the guardian has not said yet what becomes of it" >&2; exit 1;;
        0/*/new | 0/*/unknown)
          rm -rf "$own.new"
          # Since etcd 3.6, this is a program of its own.
          $(command -v etcdutl || echo etcdctl) snapshot restore "$ETCD_DATA_DIR/member/snap/db" --skip-hash-check --data-dir "$own.new" \
            --name "$ETCD_NAME" --initial-cluster "$ETCD_NAME=$url" --initial-advertise-peer-urls "$url"
          mv "$own.new" "$own"
          take;;
        *) rm -rf "$ETCD_DATA_DIR";;
      esac
    fi
    # It was being added when the others lost their data, and now they are another cluster.
    if [ "$GUARDIAN_DATA" = new ] && [ -d "$ETCD_DATA_DIR" ] && members=$(etcdctl member list); then
      echo "$members" | grep "$url" || rm -rf "$ETCD_DATA_DIR"
    fi
    if [ -d "$ETCD_DATA_DIR" ]; then exit 0; fi
    if [ "$GUARDIAN_CLUSTER" = new ] && [ "$GUARDIAN_ORDINAL" = 0 ]; then exit 0; fi
    # Without a controller, nobody knows the others. The kubelet runs this again.
    : "${others:?the other members are not known yet}"
    # A member whose volume is lost never comes back, so it is replaced. The new one has no vote until it has copied the data: if it did not get that
    # far, the others would lack its vote. etcd accepts one such learner at a time, and only while all members are connected.
    until
      for old in $(etcdctl member list | awk -F', ' -v url="$url" '$4 == url { print $1 }'); do etcdctl member remove "$old"; done
      added=$(etcdctl member add "$POD_NAME" --learner --peer-urls="$url")
    do sleep 1; done
    # Once etcd has run as this member, its data says so, and the ETCD_INITIAL_ variables of the StatefulSet are ignored.
    eval "$(echo "$added" | sed -n 's/^ETCD_/export &/p')"
    export ETCD_DATA_DIR="$ETCD_DATA_DIR.new" ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:2379 ETCDCTL_ENDPOINTS=http://127.0.0.1:2379
    rm -rf "$ETCD_DATA_DIR"
    etcd > /tmp/etcd.log 2>&1 &
    until etcdctl endpoint status; do
      # Without a majority, the others may have gone on without this member.
      if ! kill -0 $! 2> /dev/null || ! ETCDCTL_ENDPOINTS="$others" etcdctl member list | grep "$url"; then cat /tmp/etcd.log >&2; exit 1; fi
      sleep 1
    done
    kill $!
    wait $! || true
    mv "$ETCD_DATA_DIR" "${ETCD_DATA_DIR%.new}"
  promote.sh: |
    #!/bin/sh
    # Gives a learner its vote, which etcd refuses until it has copied the data.
    set -eu
    others=
    for peer in $GUARDIAN_PEERS; do others="${others:+$others,}http://$peer:2379"; done
    while
      # Its id, and whether it is a learner, after whether it leads. Since etcd 3.6, there are other columns before.
      status=$(etcdctl endpoint status | awk -F', ' '{ for (i = 5; i < NF; i++) if ($i ~ /^(true|false)$/) { print $2, $(i + 1); exit } }')
      [ "${status#* }" != false ]
    do
      etcdctl --endpoints="$others" member promote "${status% *}" || sleep 1
    done
  remove.sh: |
    #!/bin/sh
    # Any member can remove the one that goes. If that one leads, it hands over first, or nobody could write until the others have elected a leader.
    set -eu
    leaving=http://$GUARDIAN_ABOUT.$GUARDIAN_SERVICE
    self=$(etcdctl endpoint status | awk -F', ' '{ print $2 }')
    etcdctl --endpoints="$leaving:2379" --command-timeout=2s move-leader "$self" || true
    members=$(etcdctl member list)
    old=$(echo "$members" | awk -F', ' -v host="//$GUARDIAN_ABOUT." 'index($4, host) { print $1 }')
    if [ -n "$old" ]; then etcdctl member remove "$old"; fi
  has-leader.sh: |
    #!/bin/sh
    set -eu
    status=$(etcdctl endpoint status)
    case $status in *"no leader"*) echo 0;; *) echo 1;; esac
  go-on-alone.sh: |
    #!/bin/sh
    # Makes a cluster of this member alone, with the data that it has, if all others have lost theirs. They join it then.
    set -eu
    if [ "$GUARDIAN_DATA" != member ]; then echo "nobody knows whether the data of this pod is a member's: $GUARDIAN_DATA" >&2; exit 1; fi
    if [ -z "$GUARDIAN_PEERS" ] || [ "$GUARDIAN_NEW_PEERS" != "$GUARDIAN_PEERS" ]; then
      echo "other members still have their data, so they have to come back: of $GUARDIAN_PEERS, only these have none: $GUARDIAN_NEW_PEERS" >&2
      exit 1
    fi
    cd "${ETCD_DATA_DIR%/*}"
    rm -rf alone alone.db
    etcdctl snapshot save alone.db
    # Since etcd 3.6, this is a program of its own.
    $(command -v etcdutl || echo etcdctl) snapshot restore alone.db --data-dir alone --name "$ETCD_NAME" \
      --initial-cluster "$ETCD_NAME=$ETCD_INITIAL_ADVERTISE_PEER_URLS" --initial-advertise-peer-urls "$ETCD_INITIAL_ADVERTISE_PEER_URLS"
    rm alone.db
    mv "$ETCD_DATA_DIR" "$ETCD_DATA_DIR.$(date +%s)"
    mv alone "$ETCD_DATA_DIR"
    # etcd starts again with the new data. This script ends first, so that its success is known.
    setsid sh -c 'sleep 1; kill 1' > /dev/null 2>&1 &
