# shellcheck shell=sh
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

has_successor() {
  goal=$(field master_repl_offset "$(cli info replication)") && { find_successor || { sleep 0.3; find_successor; }; }
}

# switch_over SECONDS swaps the roles of this primary and the replica that `has_successor` has found, or gives up after about that time.
switch_over() {
  epoch=$(cli hget guardian epoch)
  cli failover to "$address" "$port" timeout $(($1 * 750))
  end=$(($(date +%s) + $1))
  until state=$(cli info replication) && [ "$(field master_failover_state "$state")" = no-failover ]; do
    if [ "$(date +%s)" -ge $end ]; then cli failover abort || true; state=$(cli info replication); break; fi
    request_acknowledgement
    sleep 0.02
  done
  [ "$(field role "$state")" = slave ] || fail "Redis has given up the failover, so this pod is still the primary"
  # All pods replicate the successor by its DNS name, because its address changes when its pod is recreated.
  cli replicaof "$successor" "$REDIS_PORT"
  # The runner lets a background process live if the hook succeeds, and if its output goes elsewhere.
  REDIS_CLI=$REDIS_CLI sh -c "$DISCONNECT_WRITERS" > /dev/null 2>&1 6>&-
  for peer in $GUARDIAN_READY_PEERS; do
    [ "$peer" = "$successor" ] || cli_on "$peer" replicaof "$successor" "$REDIS_PORT" || echo "$peer could not be pointed at $successor. Its rejoin does that later."
  done
  until cli_on "$successor" hset guardian primary "${successor%%.*}" epoch $((epoch + 1)) 2> /dev/null; do
    # As `preStop`, the script still has to save the data.
    [ "$GUARDIAN_HOOK" != preStop ] || [ "$(date +%s)" -lt $end ] || fail "$successor accepts no write"
    sleep 0.1
  done
}
