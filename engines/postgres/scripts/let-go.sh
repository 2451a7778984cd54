#!/bin/sh
# Runs in each standby when the primary is silent. Unless the primary answers here, this standby stops streaming, and prints how
# much WAL it has.
set -eu
. ./client.sh
. ./replication.sh
. ./asynchronous.sh
# The addresses are used because a DNS failure would make every primary look dead.
addresses="$GUARDIAN_NEW_IP $GUARDIAN_OLD_IP"
# The first run has tried them a moment ago. The proof of the second run holds whether or not the primary answers by now.
if [ "$GUARDIAN_REASON" = NodeLost ] && grep -qs "^primary_conninfo = 'host=/cut-off" "$PGDATA/postgresql.auto.conf"; then addresses=''; fi
for address in $addresses; do
  if timeout 1 pg_isready -q -h "$address"; then fail "$GUARDIAN_ABOUT answers"; fi
done
[ "$(sql 'select pg_is_in_recovery()')" = t ] || fail "this pod is a primary"
# A primary on a lost node cannot be stopped. Without standbys, it acknowledges nothing only if every commit waits for one.
if [ "$GUARDIAN_REASON" = NodeLost ]; then
  causes=$(asynchronous_settings)
  [ -z "$causes" ] || fail "$GUARDIAN_ABOUT may still acknowledge writes, because $causes"
fi
# This host is a directory without a socket.
follow_here /cut-off
# A standby that has just started asks for more WAL only when it has read all of its own.
since=$(sql 'select now()')
until [ "$(sql "select pg_last_wal_receive_lsn() is not null and not exists
  (select from pg_stat_activity where backend_type = 'walreceiver' and backend_start < '$since')")" = t ]
do sleep 0.03; done
timeline=$(own_timeline)
row=$(sql "select system_identifier, greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0' from pg_control_system()")
echo "${row%|*} $((timeline << 48 | ${row#*|}))"
