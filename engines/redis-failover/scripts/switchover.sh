#!/bin/sh
# As `switchover`, this runs in the primary: Redis pauses its clients, waits until a replica has all data, and swaps the two roles.
# As `leave`, it also waits until a replica that stays has what the leaving pod has.
set -eu
. ../../redis/scripts/client.sh
. ../../redis/scripts/primary.sh
. ./swap.sh

# The leaving pod may be the only replica that has the latest writes.
wait_for_staying_replica() {
  staying=
  for pod in $GUARDIAN_PEERS $GUARDIAN_POD; do
    case ${pod%%.*} in "$GUARDIAN_ABOUT" | "$1") ;; *) staying="$staying $pod";; esac
  done
  [ -n "$staying" ] || return 0
  state=$(cli_on "$1" info replication) || fail "$GUARDIAN_ABOUT stays for now, because the primary $1 does not answer"
  goal=$(field master_repl_offset "$state") end=$(($(date +%s) + 30))
  while [ "$(date +%s)" -lt $end ]; do
    for pod in $staying; do
      if has_replicated "$pod" "$goal"; then return; fi
    done
    sleep 0.3
  done
  fail "$GUARDIAN_ABOUT stays for now, because no other replica has caught up. A failover would lose those writes"
}

# The data does not name a pod that was promoted by hand yet.
primary=${GUARDIAN_PRIMARY%%.*}
[ -n "$primary" ] || primary=$(cli hget guardian primary)
info=$(cli info)
if [ "$GUARDIAN_ABOUT" != "$GUARDIAN_POD" ]; then
  [ "$primary" != "$GUARDIAN_ABOUT" ] || fail "$GUARDIAN_ABOUT is the primary: bring it back, or promote another pod"
elif [ "$(field role "$info")" = master ] && { [ "$GUARDIAN_HOOK" != leave ] || [ "$primary" = "$GUARDIAN_POD" ]; }; then
  complete_replica_settings
  # After a restart of the primary, its replicas need time to find its new address. The hook's timeout ends the wait.
  until has_successor; do sleep 0.7; done
  switch_over 20
  primary=${successor%%.*}
fi
[ "$GUARDIAN_HOOK" != leave ] || wait_for_staying_replica "$primary"
