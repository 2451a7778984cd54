#!/bin/sh
# Prints the metric that GUARDIAN_HOOK names.
set -eu
. ./client.sh

case $GUARDIAN_HOOK in
*follows) sql 'select (not pg_is_in_recovery() or exists (select from pg_stat_wal_receiver))::int';;
*lag_bytes)
  sql "select case when pg_is_in_recovery() then greatest(0,
    greatest((select latest_end_lsn from pg_stat_wal_receiver), pg_last_wal_receive_lsn()) - pg_last_wal_replay_lsn()) else 0 end";;
*ratio) sql "select round(sum(numbackends) / current_setting('max_connections')::numeric, 3) from pg_stat_database";;
esac
