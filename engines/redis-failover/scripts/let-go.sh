#!/bin/sh
# shellcheck disable=SC2086 # REDIS_CLI has options.
# Runs in each replica when the primary is silent. Unless the primary answers here, this replica stops replicating, and prints how
# new its data is.
set -eu
. ../../redis/scripts/client.sh
. ../../redis/scripts/position.sh
setting() { cli config get "$1" 2> /dev/null | sed -n 2p; }

# Succeeds if the primary has been without this replica's acknowledgements for so long that it refuses writes already. Two things show
# that together. Even its pings are overdue, and the kernel has sent the same packet five times, during which it sends no new one.
is_long_cut_off() {
  silent=$(field master_last_io_seconds_ago "$info") period=$(setting repl-ping-replica-period) limit=$(setting min-replicas-max-lag)
  [ -n "$period" ] && [ -n "$limit" ] && [ "${silent:-0}" -ge $((period + limit + 4)) ] || return 1
  ports=$(cli client list type master | sed -n 's/.* addr=[^ ]*:\([0-9]*\) laddr=[^ ]*:\([0-9]*\) .*/\2 \1/p')
  [ -n "$ports" ] || return 1
  # The seventh column is the number of retransmissions, in hexadecimal digits.
  cat /proc/net/tcp /proc/net/tcp6 2> /dev/null | awk -v own="$(printf ':%04X$' "${ports% *}")" -v other="$(printf ':%04X$' "${ports#* }")" '
    $2 ~ own && $3 ~ other && $4 == "01" && $7 !~ /^0*[0-4]$/ { found = 1 } END { exit !found }'
}

# An overloaded primary can take seconds to answer, but its writes still arrive. Its pings of 14 bytes each do not count, because a primary
# that serves nobody sends those too.
sends_writes() {
  [ "$(field master_link_status "$info")" = up ] && [ "$(field master_last_io_seconds_ago "$info")" -lt 5 ] || return 1
  only_pings=$(($(field slave_repl_offset "$info") + 7 * 14))
  for _ in 1 2 3 4 5; do
    sleep 1
    info=$(cli info)
    if [ "$(field slave_repl_offset "$info")" -gt $only_pings ]; then return 0; fi
  done
  return 1
}

# A primary that has lost its volume may have started again. Its `join` has made it a replica without data, which cannot resume.
is_empty_replica() {
  named=$(cli_on "$1" hget guardian primary 2> /dev/null) && [ -z "$named" ] && [ "$(cli_on "$1" role | head -n 1)" = slave ]
}

# A primary on a lost node cannot be stopped. It refuses writes only if it needs replicas.
require_replicas() {
  needed=$(setting min-replicas-to-write) lag=$(setting min-replicas-max-lag)
  if [ -z "$needed" ] || [ -z "$lag" ]; then fail "CONFIG GET is not allowed, so it is unknown whether $GUARDIAN_ABOUT still accepts writes"; fi
  if [ "$needed" = 0 ] || [ "$lag" = 0 ]; then fail "min-replicas-to-write or min-replicas-max-lag is 0, so $GUARDIAN_ABOUT may still accept writes"; fi
}

# The addresses are used because a DNS failure would make every primary look dead. A wrong password is an answer, too.
addresses="$GUARDIAN_NEW_IP $GUARDIAN_OLD_IP"
# The first run has tried them a moment ago. The proof of the second run holds whether or not the primary answers by now.
if [ "$GUARDIAN_REASON" = NodeLost ] && [ "$(field master_host "$(cli info replication)")" = 127.0.0.1 ]; then addresses=''; fi
for address in $addresses; do
  case $(timeout 1 $REDIS_CLI -h "$address" ping 2> /dev/null) in "" | LOADING*) ;; *) is_empty_replica "$address" || fail "$GUARDIAN_ABOUT answers";; esac
done
info=$(cli info)
if sends_writes; then fail "$GUARDIAN_ABOUT still sends its writes to this replica"; fi
if is_promoted "$info" || [ "$(field role "$info")/$(cli hget guardian primary)" = "master/$GUARDIAN_POD" ]; then fail "this pod is a primary"; fi
if [ "$GUARDIAN_REASON" = NodeLost ]; then require_replicas; fi
# This pod stays a replica, of a port at which nothing listens.
since=''
if is_long_cut_off; then since=0; fi
said=$(cli replicaof 127.0.0.1 1)
case $said in *Already*) ;; *) [ -n "$since" ] || read -r since _ < /proc/uptime; echo "$since" > /guardian/cut-off;; esac
# The primary counts its replicas once a second.
if [ "$GUARDIAN_REASON" = NodeLost ]; then
  read -r now _ < /proc/uptime
  since=$(cut -d' ' -f1 /guardian/cut-off 2> /dev/null) || since=$now
  sleep "$(echo "$since $lag $now" | awk '{ left = $1 + $2 + 2 - $3; print (left > 0 ? left : 0) }')"
elif [ "$since" = 0 ] && (require_replicas) 2> /dev/null; then
  # This line saves the second run.
  echo fenced
fi
position_of "$GUARDIAN_POD"
