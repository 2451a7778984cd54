#!/bin/sh
# 1 in the primary, and in a replica that is connected to it.
exec psql -XAtqc "select count(*) from (select 1 from pg_stat_wal_receiver where status = 'streaming' union select 1 where not pg_is_in_recovery()) one"
