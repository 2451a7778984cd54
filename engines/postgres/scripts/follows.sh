#!/bin/sh
# Prints 1 in the primary and in a standby that streams from it, and otherwise 0.
. ./login.sh
exec psql -d postgres -XAtqc "select (not pg_is_in_recovery() or exists (select from pg_stat_wal_receiver where status = 'streaming'))::int"
