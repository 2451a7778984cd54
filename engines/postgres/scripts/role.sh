#!/bin/sh
# Prints `replica`, or `primary` with the timeline, which grows with each promotion.
. ./login.sh
exec psql -d postgres -XAtqc "select case when pg_is_in_recovery() then 'replica'
  else 'primary ' || ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
