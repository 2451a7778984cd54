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
