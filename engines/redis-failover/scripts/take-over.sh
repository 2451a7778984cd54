#!/bin/sh
# Runs in the replica with the newest data.
set -eu
others=
for peer in $GUARDIAN_READY_PEERS; do
  [ "${peer%%.*}" != "$GUARDIAN_ABOUT" ] || continue
  case $(timeout 1 redis-cli -h "$peer" info 2> /dev/null) in
  *total_net_repl_input_bytes:[1-9]*role:master*) echo "$peer was promoted meanwhile" >&2; exit 1;;
  *role:slave*) others="$others $peer";;
  esac
done
setting() { redis-cli -e config get "$1" | tail -n 1; }
offset=$(redis-cli -e info replication | sed -n 's/^slave_repl_offset:\([0-9]*\).*/\1/p')
bound=
[ "$(setting min-replicas-to-write)" = 0 ] || bound=": the writes of at most $(($(setting min-replicas-max-lag) + 2)) s"
redis-cli -e replicaof no one
for peer in $others; do timeout 1 redis-cli -h "$peer" replicaof "$GUARDIAN_POD.$GUARDIAN_SERVICE" 6379 || true; done
# It accepts this once a replica follows. If none does yet, the `rejoin` of the first one writes it.
for _ in $(seq 10); do
  if redis-cli -e hset guardian primary "$GUARDIAN_POD" epoch "$GUARDIAN_VERSION" 2> /dev/null; then break; fi
  sleep 0.1
done
echo "lost is what $GUARDIAN_ABOUT wrote after byte $offset of its replication$bound"
