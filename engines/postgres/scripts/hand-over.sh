#!/bin/sh
# Runs in the primary before its pod goes. Writes stop until a replica has everything and takes over.
set -eu
: "${PRIMARY_SERVICE:=postgres-primary}"
sql() { psql -XAtqc "$1"; }
ask() { psql -h "$1" -XAtqc "$2"; }
# Well before the timeout of the hook, which would leave the primary without writes.
end=$(($(date +%s) + 60))
within() {
  until [ "$(ask "$1" "$2")" = t ]; do
    if [ "$(date +%s)" -ge "$end" ]; then echo "$1 does not catch up" >&2; exit 1; fi
    sleep 0.2
  done
}
# 0 in a replica. In a primary, it grows with each promotion.
timeline="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
own=$(sql "$timeline")
if [ "$own" = 0 ] || [ "$GUARDIAN_REASON" = Shutdown ]; then exit 0; fi
# This also runs when the pod stops. Then one of them may have taken over already, and postgres-primary not know it yet.
for peer in $GUARDIAN_PEERS; do
  if other=$(ask "$peer" "$timeline") && [ "$other" -gt "$own" ]; then exit 0; fi
done
# After a restart of the primary, its replicas connect again within 5 s. One that has not by then may never catch up.
soon=$(($(date +%s) + 8))
while
  # shellcheck disable=SC1007 # The variables are set to an empty text.
  new= others= away=
  for peer in $GUARDIAN_READY_PEERS; do
    behind="select pg_wal_lsn_diff(latest_end_lsn, pg_last_wal_replay_lsn())::bigint from pg_stat_wal_receiver where status = 'streaming'"
    behind=$(ask "$peer" "$behind") || behind=
    if [ -z "$behind" ]; then away=$peer; continue; fi
    # The first one that has nearly everything, because a scale-in removes the last ones.
    if [ -z "$new" ] && [ "$behind" -lt 67108864 ]; then new=$peer; else others="$others $peer"; fi
  done
  # All are far behind: they get the same time.
  if [ -z "$new" ]; then away=$away$others; fi
  [ -n "$away" ] && [ "$(date +%s)" -lt $soon ]
do sleep 0.2; done
# This pod goes in any case, so the first one gets all the time to catch up.
# shellcheck disable=SC2086 # The value is one word, or a list of words.
if [ -z "$new" ] && [ "$GUARDIAN_HOOK" = preStop ]; then set -- $others; new=${1:-}; others=${others#" $new"}; fi
follow() { # from, to
  for other in $others; do
    psql -h "$other" -XAtq <<EOF
select format('alter system set primary_conninfo = %L', replace(current_setting('primary_conninfo'), '$1', '$2')) \gexec
select pg_reload_conf();
EOF
  done
}
as_before() {
  sql 'alter system reset default_transaction_read_only'
  sql 'select pg_reload_conf()'
  # shellcheck disable=SC2086 # The value is one word, or a list of words.
  follow "$new" $PRIMARY_SERVICE
}
trap as_before EXIT
if [ -z "$new" ]; then
  echo "no replica is ready and connected" >&2
  exit 1
fi
sql 'alter system set default_transaction_read_only = on'
sql 'select pg_reload_conf()'
sql "select count(pg_terminate_backend(pid, 5000)) from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid()"
# This server goes on writing to its log. Replicas with more of it than the new primary could not follow that one, so they get it from there.
# shellcheck disable=SC2086 # The value is one word, or a list of words.
follow $PRIMARY_SERVICE "$new"
last=$(sql 'select pg_current_wal_lsn()')
within "$new" "select pg_last_wal_replay_lsn() >= '$last'"
ask "$new" 'select pg_promote()'
trap - EXIT
for other in $others; do within "$other" "select received_tli > $own from pg_stat_wal_receiver"; done
# shellcheck disable=SC2086 # The value is one word, or a list of words.
follow "$new" $PRIMARY_SERVICE
