#!/bin/sh
# Runs in the replica with the newest data. Its next timeline is its version.
set -eu
for peer in $GUARDIAN_READY_PEERS; do
  [ "${peer%%.*}" != "$GUARDIAN_ABOUT" ] || continue
  if [ "$(timeout 1 psql -h "$peer" -XAtqc 'select pg_is_in_recovery()')" = f ]; then echo "$peer was promoted meanwhile" >&2; exit 1; fi
done
[ "$(psql -XAtqc 'select pg_promote(true, 25)')" = t ]
echo "it has the log of $GUARDIAN_ABOUT up to $(psql -XAtqc 'select pg_last_wal_replay_lsn()')"
