#!/bin/sh
# shellcheck disable=SC2086 # REDIS_CLI has options.
# Runs in the replica with the newest data, and promotes it.
set -eu
. ../../redis/scripts/client.sh
others=
for peer in $GUARDIAN_READY_PEERS; do
  [ "${peer%%.*}" != "$GUARDIAN_ABOUT" ] || continue
  info=$(timeout 1 $REDIS_CLI -h "$peer" info 2> /dev/null) || continue
  if is_promoted "$info"; then fail "$peer was promoted meanwhile"; fi
  if [ "$(field role "$info")" = slave ]; then others="$others $peer"; fi
done
[ -n "$(cli hget guardian primary)" ] || fail "This replica has not finished its first copy, so it is not promoted"
beat=$(cli hget guardian beat)
needed=$(cli config get min-replicas-to-write 2> /dev/null | sed -n 2p)
cli replicaof no one
# The data has to name the new primary before a replica follows, which may take a full copy. No Service leads here yet.
name="hset guardian primary $GUARDIAN_POD epoch $GUARDIAN_VERSION"
if [ -n "$needed" ]; then
  printf '%s\n' 'config set min-replicas-to-write 0' "$name" "config set min-replicas-to-write $needed" | $REDIS_CLI > /dev/null
fi
for peer in $others; do timeout 1 $REDIS_CLI -h "$peer" replicaof "$GUARDIAN_POD.$GUARDIAN_SERVICE" "$REDIS_PORT" || true; done
# Without CONFIG, this waits for a replica. If none follows in time, the first `rejoin` writes the name.
for _ in $(seq 50); do
  # shellcheck disable=SC2086 # The words are a command.
  if [ "$(cli hget guardian primary)" = "$GUARDIAN_POD" ] || cli $name 2> /dev/null; then break; fi
  sleep 0.1
done
if [ -n "$beat" ]; then
  echo "It has the writes of $GUARDIAN_ABOUT at least up to $(date -u -d "@$beat" +%Y-%m-%dT%H:%M:%SZ). Later ones may be lost"
else
  echo "It is unknown how many of the last writes of $GUARDIAN_ABOUT are lost"
fi
