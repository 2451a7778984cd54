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
