#!/bin/sh
# Runs in the primary. Redis pauses its clients, waits until a replica has all data, and swaps the two roles.
set -eu
# Another pod is asked about one that does not run and is scaled away.
if [ "$GUARDIAN_ABOUT" != "$GUARDIAN_POD" ]; then
  # The data does not name one that was promoted by hand yet.
  case ${GUARDIAN_PRIMARY%%.*} in "" | "$GUARDIAN_ABOUT") ;; *) exit 0;; esac
  if [ "$(redis-cli -e hget guardian primary)" != "$GUARDIAN_ABOUT" ]; then exit 0; fi
  echo "$GUARDIAN_ABOUT is the primary: bring it back, or promote another pod" >&2
  exit 1
fi
info() { redis-cli -e info replication | tr -d '\r'; }
if info | grep -q '^role:slave'; then exit 0; fi
# Finds the replica that takes over. Redis may choose one whose pod is about to go.
successor() {
  for new in $GUARDIAN_READY_PEERS; do
    # An IPv6 address is in brackets here, and not below.
    ip=$(timeout 5 redis-cli -e -h "$new" client info | sed 's/.* laddr=\(.*\):6379 .*/\1/' | tr -d '[]')
    if echo "$replicas" | grep -q "ip=$ip,port=6379,state=online"; then return; fi
  done
  return 1
}
# After a restart of the primary, its replicas need up to a minute to find its new address, and then copy. The hook's timeout ends the wait.
until replicas=$(info | grep '^slave[0-9]') && successor; do sleep 1; done
epoch=$(redis-cli -e hget guardian epoch)
redis-cli -e failover to "$ip" 6379 timeout 15000
for _ in $(seq 200); do
  if info | grep -q '^master_failover_state:no-failover'; then break; fi
  sleep 0.1
done
if ! info | grep -q '^master_failover_state:no-failover'; then redis-cli failover abort; fi
if info | grep -q '^role:master'; then echo "Redis has given up the failover, so this pod is still the primary" >&2; exit 1; fi
# All replicate it by its DNS name, because its address changes when the pod is recreated.
redis-cli -e replicaof "$new" 6379
for peer in $GUARDIAN_READY_PEERS; do
  if [ "$peer" != "$new" ]; then redis-cli -e -h "$peer" replicaof "$new" 6379; fi
done
until redis-cli -e -h "$new" hset guardian primary "${new%%.*}" epoch $((epoch + 1)) 2> /dev/null; do sleep 0.1; done
