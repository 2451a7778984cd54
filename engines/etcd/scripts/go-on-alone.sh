#!/bin/sh
# Forms a new cluster from the data of this member, if all other members have lost their volumes. They then join it. Writes that had not reached
# this member are lost with those volumes.
set -eu
. ./client.sh
. ./members.sh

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
