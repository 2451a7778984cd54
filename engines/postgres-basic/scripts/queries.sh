# shellcheck shell=sh disable=SC2034 # No script uses all of them.
# The queries that the monitor shares with the scripts of the checks.

# The number in front of the list of names says how many standbys have to confirm a commit. With archive_timeout, each commit would
# make an idle server archive another segment. It then gets a transaction ID only near a wraparound, where that can fail.
OBSTACLE="select case
  when pg_is_in_recovery() then 'standby'
  when current_setting('transaction_read_only') = 'on' then 'the primary is read-only. Unless its volume is full or that is intended, turn off default_transaction_read_only'
  when current_setting('synchronous_standby_names') <> '' and current_setting('synchronous_commit') not in ('off', 'local')
    and coalesce(substring(current_setting('synchronous_standby_names') from '(\d+)\s*\(')::int, 1) >
      (select count(*) from pg_stat_replication where coalesce(sync_state, 'sync') in ('sync', 'quorum'))
    then 'commits wait, because the primary has too few synchronous standbys. Bring the standbys back'
  when exists (select from pg_stat_activity where wait_event = 'SyncRep' and now() - query_start > '15 s')
    then 'a commit has waited 15 s for a synchronous standby. Check pg_stat_replication in the primary'
  when current_setting('archive_timeout') <> '0' and (select max(age(datfrozenxid)) from pg_database) < 2e9 then 'none'
  when txid_current() > 0 then 'none' end"

WAL_SENDER="select coalesce(sender_host || ' ' || sender_port, 'hidden') from pg_stat_wal_receiver"
FOLLOWS='select (not pg_is_in_recovery() or exists (select from pg_stat_wal_receiver))::int'
REPLAY_LAG="select case when pg_is_in_recovery() then greatest(0,
  greatest((select latest_end_lsn from pg_stat_wal_receiver), pg_last_wal_receive_lsn()) - pg_last_wal_replay_lsn()) else 0 end"
CONNECTIONS="select round(sum(numbackends) / current_setting('max_connections')::numeric, 3) from pg_stat_database"
