#!/bin/bash
# Makes this member the only voter, with the data that it has, if all other members have lost their volumes. They then join it. Writes that had not
# reached this member are lost with those volumes.
set -eu
. ./client.sh
. ./members.sh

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
