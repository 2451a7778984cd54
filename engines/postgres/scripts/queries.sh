# shellcheck shell=sh disable=SC2034 # No script uses all of them.
# The queries that the monitor shares with the scripts of the checks.
define_queries() {
  FOLLOWS="select (not pg_is_in_recovery() or exists (select from pg_stat_wal_receiver where status = 'streaming'))::int"
  FLUSHED_IF_WRITABLE="select case when current_setting('transaction_read_only') = 'off' then pg_current_wal_flush_lsn() end"
}
define_queries

# Prints the condition that this standby streams from the Service, and would wait for two minutes if it had to connect again.
streams_without_timeout() {
  printf %s "current_setting('primary_conninfo') !~ 'tcp_user_timeout'
    and exists (select from pg_stat_wal_receiver where status = 'streaming' and sender_host = '$PRIMARY_SERVICE')"
}

# confirmed_beyond LSN prints a query. The number in front of the list of names says how many standbys have to confirm a commit.
confirmed_beyond() {
  printf %s "select setting = '' or coalesce(substring(setting from '(\d+)\s*\(')::int, 1) <=
    (select count(*) from pg_stat_replication where sync_state in ('sync', 'quorum') and flush_lsn > $1)
    from current_setting('synchronous_standby_names') setting"
}

# Some networks do not let a pod reach itself through a Service, so only an answer counts. It is left in `service_answer`.
service_leads_to_standby() {
  service_answer=$(timeout 1 psql -h "$PRIMARY_SERVICE" -XAtqc 'select pg_is_in_recovery()' 2> /dev/null) && [ "$service_answer" = t ]
}
