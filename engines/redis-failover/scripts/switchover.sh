#!/bin/sh
# As `switchover`, this runs in the primary: Redis pauses its clients, waits until a replica has all data, and swaps the two roles.
# As `leave`, it also waits until a replica that stays has what the leaving pod has.
set -eu
. ../../redis/scripts/client.sh
. ../../redis/scripts/primary.sh

# has_replicated POD OFFSET succeeds if the pod is a connected replica that has reached the offset.
has_replicated() {
  state=$(cli_on "$1" info replication 2> /dev/null) || return 1
  [ "$(field master_link_status "$state")" = up ] && [ "$(field slave_repl_offset "$state")" -ge "$2" ]
}

# Sets `successor`, and the `address` and `port` under which the primary lists it: its IP address, or a name that it announces.
# Redis itself may choose a replica whose pod is about to go.
find_successor() {
  replicas=$(cli info replication)
  for successor in $GUARDIAN_READY_PEERS; do
    has_replicated "$successor" "$goal" || continue
    # An IPv6 address is in brackets here, but not in the list of replicas.
    address=$(cli_on "$successor" client info | sed 's/.* laddr=\([^ ]*\):[0-9]* .*/\1/' | tr -d '[]')
    entry=$(echo "$replicas" | awk -F'[=,]' -v address="$address" -v pod="${successor%%.*}" '
      $6 == "online" && ($2 == address || index($2 ".", pod ".") == 1) { print $2, $4; exit }')
    if [ -n "$entry" ]; then address=${entry% *} port=${entry#* }; return; fi
  done
  return 1
}

# Clients that keep their connection would get READONLY for ever. The former primary cannot see when the Service has moved. So for
# ten seconds, it disconnects its clients whenever one has tried to write, and three times in any case, for those that are idle.
# shellcheck disable=SC2016 # Another shell runs this text.
DISCONNECT_WRITERS='
  for tick in $(seq 50); do
    sleep 0.2
    errors=$($REDIS_CLI info errorstats | grep READONLY)
    case $tick in 10 | 25 | 50) ;; *) [ "$errors" != "$before" ] || continue;; esac
    before=$errors
    $REDIS_CLI role | grep -qx slave && $REDIS_CLI client kill type normal
  done &'

# Writes stay paused until the successor reports its offset, which it does only once a second unless it is asked. The request has no
# reply, and only --pipe does not wait for one.
request_acknowledgement() {
  printf 'replconf getack *\r\n' | cli_on "$successor" --pipe > /dev/null 2>&1 || true
}

switch_over() {
  complete_replica_settings
  # After a restart of the primary, its replicas need time to find its new address. The hook's timeout ends the wait.
  until goal=$(field master_repl_offset "$(cli info replication)") && { find_successor || { sleep 0.3; find_successor; }; }; do sleep 0.7; done
  epoch=$(cli hget guardian epoch)
  cli failover to "$address" "$port" timeout 15000
  end=$(($(date +%s) + 20))
  until state=$(cli info replication) && [ "$(field master_failover_state "$state")" = no-failover ]; do
    if [ "$(date +%s)" -ge $end ]; then cli failover abort || true; state=$(cli info replication); break; fi
    request_acknowledgement
    sleep 0.02
  done
  [ "$(field role "$state")" = slave ] || fail "Redis has given up the failover, so this pod is still the primary"
  # All pods replicate the successor by its DNS name, because its address changes when its pod is recreated.
  cli replicaof "$successor" "$REDIS_PORT"
  REDIS_CLI=$REDIS_CLI setsid sh -c "$DISCONNECT_WRITERS" > /dev/null 2>&1
  for peer in $GUARDIAN_READY_PEERS; do
    [ "$peer" = "$successor" ] || cli_on "$peer" replicaof "$successor" "$REDIS_PORT" || echo "$peer could not be pointed at $successor. Its rejoin does that later."
  done
  until cli_on "$successor" hset guardian primary "${successor%%.*}" epoch $((epoch + 1)) 2> /dev/null; do sleep 0.1; done
}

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
  switch_over
  primary=${successor%%.*}
fi
[ "$GUARDIAN_HOOK" != leave ] || wait_for_staying_replica "$primary"
