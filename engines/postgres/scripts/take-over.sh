#!/bin/sh
# Runs in the standby with the most WAL, and promotes it. Its new timeline is the version of its role.
set -eu
. ./client.sh
. ./asynchronous.sh
. ../../postgres-basic/scripts/room.sh
. ../../postgres-basic/scripts/allocation.sh
standbys=''
for peer in $GUARDIAN_READY_PEERS; do
  [ "${peer%%.*}" != "$GUARDIAN_ABOUT" ] || continue
  case $(timeout 1 psql -h "$peer" -XAtqc 'select pg_is_in_recovery()') in
  f) fail "$peer was promoted meanwhile";;
  t) standbys="$standbys $peer";;
  esac
done
# The first commit needs a standby. Their `rejoin` could connect them only after the Service has moved.
for standby in $standbys; do
  timeout 1 psql -h "$standby" -XAtq -c "alter system set primary_conninfo = '$(conninfo_for "$GUARDIAN_POD.$GUARDIAN_SERVICE")'" \
    -c 'select pg_reload_conf()' > /dev/null || echo "$standby could not be pointed at this pod. Its rejoin does that later."
done
row=$(sql "select pg_promote(true, 25), pg_last_wal_replay_lsn(), ($ASYNCHRONOUS)")
[ "${row%%|*}" = t ] || fail "The promotion has not ended within 25 s"
row=${row#*|}
causes=${row#*|}
# On a tight volume, the standby has given its reserve back, and the clients could fill the rest before the next check.
if [ -e "${PGDATA:-.}/pg_wal/pgsql_tmp_reserve/full" ] && measure_room "$PGDATA"; then hold_reserve || true; fi
# pg_rewind 15 needs a checkpoint on the new timeline. The other standbys must not wait for it.
(trap '' HUP; exec psql -XAtqc checkpoint) > /dev/null 2>&1 6>&- &
echo "It has the WAL of $GUARDIAN_ABOUT up to ${row%%|*}${causes:+. Later commits may have been acknowledged and are lost, because $causes}"
