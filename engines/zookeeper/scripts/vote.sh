#!/bin/bash
# Succeeds once this server has synchronized with a leader and votes. An observer gets its vote as soon as it has copied the data.
set -eu
. ./client.sh
. ./members.sh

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
