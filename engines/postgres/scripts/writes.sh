#!/bin/sh
# Runs in the primary. It commits an empty transaction, which leaves only a commit record in the WAL, and checks that the
# synchronous standbys confirm that record. The commit itself does not wait, so no session is left hanging.
set -eu
: "${PRIMARY_SERVICE:=postgres-primary}"
. ./client.sh

. ./queries.sh
export PGOPTIONS="${PGOPTIONS:-} -c synchronous_commit=local"
namespace=$GUARDIAN_NAMESPACE

[ "$(df -Pk "$PGDATA" | awk 'NR == 2 { print $4 }')" -ge 1024 ] || fail "there is no space left on the volume of $PGDATA. Enlarge its PVC"
[ ! -e /guardian/successor ] || fail "the server has handed over to $(cat /guardian/successor). If that pod does not become the primary, run: kubectl delete pod -n $namespace $GUARDIAN_POD"
if ! before=$(sql "$FLUSHED_IF_WRITABLE" 2>&1); then
  fail "PostgreSQL refuses connections: $(echo "$before" | head -n 1)"
fi
[ -n "$before" ] || [ ! -e "$PGDATA/pg_wal/pgsql_tmp_reserve/brake" ] ||
  fail "the server is read-only, because its volume was full. Writes return when there is room"
[ -n "$before" ] || fail "the server is read-only. After an interrupted switchover, run: guardian run -n $namespace $GUARDIAN_SET rejoin --pod $GUARDIAN_POD"
sql 'select pg_current_xact_id()' > /dev/null

is_confirmed=$(confirmed_beyond "'$before'")
for pause in 0.3 0.7 2 none; do
  if [ $pause = none ]; then
    fail "commits wait, because no synchronous standby confirms them (connected: $(sql "select coalesce(string_agg(application_name, ', ' order by 1), 'none') from pg_stat_replication")). To reconnect a standby, run: guardian run -n $namespace $GUARDIAN_SET rejoin --pod POD"
  fi
  sleep $pause
  if [ "$(sql "$is_confirmed")" = t ]; then break; fi
done

if service_leads_to_standby; then
  fail "the server is the primary, but the Service $PRIMARY_SERVICE leads to a standby. Select the label stateful-guardian.io/role: primary in that Service"
fi
