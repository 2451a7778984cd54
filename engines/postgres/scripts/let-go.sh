#!/bin/sh
# Runs in each replica when the primary is silent. Unless it answers here, this one stops following, and prints how new its data is.
set -eu
sql() { psql -XAtqc "$1"; }
refuse() { echo "$1" >&2; exit 1; }
# By its addresses, because a DNS that fails would make every primary look dead.
for address in $GUARDIAN_NEW_IP $GUARDIAN_OLD_IP; do
  if timeout 1 pg_isready -q -h "$address"; then refuse "$GUARDIAN_ABOUT answers"; fi
done
[ "$(sql 'select pg_is_in_recovery()')" = t ] || refuse "this pod is a primary"
# It cannot be stopped. Without a replica, it acknowledges nothing, if no reload can have changed that.
if [ "$GUARDIAN_REASON" = NodeLost ]; then
  setting=$(sql "select setting from pg_settings where name = 'synchronous_standby_names' and source = 'command line'")
  [ -n "$setting" ] || refuse "synchronous_standby_names is not on the command line, so $GUARDIAN_ABOUT may still acknowledge writes"
fi
# A directory without a socket.
psql -XAtq -v ON_ERROR_STOP=1 > /dev/null <<'EOF'
select format('alter system set primary_conninfo = %L', regexp_replace(current_setting('primary_conninfo'), '\mhost=\S+', 'host=/cut-off', 'g')) \gexec
select pg_reload_conf();
EOF
# A replica that has just started asks for more only when it has read all of its own log.
since=$(sql 'select now()')
until [ "$(sql "select pg_last_wal_receive_lsn() is not null and not exists
  (select from pg_stat_activity where backend_type = 'walreceiver' and backend_start < '$since')")" = t ]
do sleep 0.1; done
# shellcheck disable=SC2010 # WAL files have plain names.
timeline=$(ls "$PGDATA/pg_wal" | grep -xE '[0-9A-F]{24}' | cut -c1-8 | sort | tail -n 1)
end=$(sql "select greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0'")
echo "$(sql 'select system_identifier from pg_control_system()') $((0x$timeline << 48 | end))"
