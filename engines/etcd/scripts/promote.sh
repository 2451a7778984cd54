#!/bin/sh
# Succeeds once this member votes and has applied everything that the cluster has committed. A learner is promoted, which etcd refuses until it has
# caught up.
set -eu
. ./client.sh
. ./members.sh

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
