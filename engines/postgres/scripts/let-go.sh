#!/bin/sh
# Runs in each standby when the primary is silent. Unless the primary answers here, this standby stops streaming, and prints how
# much WAL it has. Clients wait meanwhile, so it needs only two sessions.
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
row=$(sql "select pg_is_in_recovery(), ($ASYNCHRONOUS)")
causes=${row#*|}
[ "${row%%|*}" = t ] || fail "this pod is a primary"
# A primary on a lost node cannot be stopped. Without standbys, it acknowledges nothing only if every commit waits for one.
if [ "$GUARDIAN_REASON" = NodeLost ] && [ -n "$causes" ]; then fail "$GUARDIAN_ABOUT may still acknowledge writes, because $causes"; fi
# A standby that has just started asks for more WAL only when it has read all of its own.
has_all_wal="pg_last_wal_receive_lsn() is not null
  and not exists (select from pg_stat_activity where backend_type = 'walreceiver' and backend_start < now())"
# This host is a directory without a socket.
nowhere=/cut-off
# Each wait is short, because its transaction can delay the replay.
row=''
while [ -z "$row" ]; do
  row=$(psql -XAtq -v ON_ERROR_STOP=1 -c "$(lock_conninfo)" -c "alter system set primary_conninfo = 'host=$nowhere$STANDBY_LOGIN'" \
    -c 'do $$ begin perform pg_reload_conf(); end $$' \
    -c "do \$\$ begin for attempt in 1..100 loop exit when $has_all_wal; perform pg_sleep(0.005), pg_stat_clear_snapshot(); end loop; end \$\$;
      select system_identifier, greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0' from pg_control_system() where $has_all_wal")
done
timeline=$(own_timeline)
# This line saves the second run.
if [ "$GUARDIAN_REASON" != NodeLost ] && [ -z "$causes" ]; then echo fenced; fi
echo "${row%|*} $((timeline << 48 | ${row#*|}))"
