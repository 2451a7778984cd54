#!/bin/bash
# shellcheck disable=SC2016 # awk reads the quoted programs.
# As `rejoin`, it waits until this broker is an in-sync replica of all its partitions, or until this controller has the metadata log.
# As `beforeUpdate`, it waits until no partition depends on this broker because another replica is missing.
set -euo pipefail
. ./client.sh
. ../../shared/waiting.sh

# The functions below leave what the hook waits for in `obstacle`.
inspect_controller() {
  local offsets
  obstacle="The KRaft controllers have no leader, or do not answer.$(tls_advice)"
  offsets=$(describe_quorum) || return 0
  # The log grows all the time, so the goal is what was committed at first.
  : "${goal:=${offsets% *}}"
  obstacle=''
  ((${offsets#* } >= goal || goal == 0)) || obstacle="This controller does not have the metadata log up to offset $goal yet, or is no voter."
}

# inspect_broker PROGRAM takes the obstacle from an awk program.
inspect_broker() {
  local status=0
  read_metadata || status=$?
  if ((status == LOGIN_REJECTED)); then fail "$(explain $status)"; fi
  if ((status != 0)); then
    obstacle=$(explain $status)
    # A broker that does not answer serves no partition, and may stop.
    if [ "$GUARDIAN_HOOK" = beforeUpdate ]; then obstacle=''; fi
    return
  fi
  obstacle=$(query "$1"$'\n''END { print obstacle }')
  if [ -z "$obstacle" ] && topics_are_hidden; then fail "$hidden_topics"; fi
}

inspect() {
  obstacle="Kafka has not started."
  if [ "$GUARDIAN_HOOK" = beforeUpdate ]; then
    if ! find_server || ! is_broker; then exit 0; fi
  fi
  find_server || return 0
  choose_listener || fail "$no_listener"
  if ! is_broker; then
    inspect_controller
  elif [ "$GUARDIAN_HOOK" = beforeUpdate ]; then
    inspect_broker 'is_under_replicated && has(in_sync, me) { obstacle = "The partition " name " is under-replicated, and needs this broker." }'
  else
    inspect_broker '
      $1 == "broker" && $2 == me { is_registered = 1 }
      is_partition && has(replicas, me) && !has(in_sync, me) { obstacle = "This broker is not in sync with the partition " name "." }
      END { if (!is_registered) obstacle = "The controller has not admitted the broker " me "." }'
  fi
}

end_if_single_pod
while inspect; [ -n "$obstacle" ]; do
  report "Waiting: $obstacle"
  sleep 2
done
