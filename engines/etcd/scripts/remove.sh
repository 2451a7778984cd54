#!/bin/sh
# Removes the member that leaves. This runs in any other member.
set -eu
. ./client.sh
. ./members.sh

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
