# shellcheck shell=sh disable=SC2154 # disk.sh and client.sh set the variables.
# What the server is running out of, and why. The texts have no numbers that change all the time, because the ledger keeps them.
. ../../shared/disk.sh

. ./largest.sh

# pg_stat_archiver shows no failure if the command hangs, is empty or is not found.
has_archive_backlog() { set -- "$data_directory"/pg_wal/archive_status/*.ready; [ $# -ge 4 ]; }

# Prints a query with one row for each finding. It needs the size of the volume of the log.
shortages_query() {
  _is_braked=false _much_mib=$((volume_mib / 4))
  if is_braked; then _is_braked=true _much_mib=32; fi
  printf %s "select format('warning: The %s replication slot %s holds WAL that fills the volume. Get its client to catch up. '
      'If that is gone for good, run \`select pg_drop_replication_slot(%L); checkpoint;\`. %s [slot-holds-wal]',
      case when active then 'active' else 'inactive' end, slot_name, slot_name,
      case slot_type when 'logical' then 'The client then loses all changes that it has not received, and needs a new snapshot.'
        else 'A standby then needs a new base backup, and a WAL archive that uses the slot gets a gap.' end)
    from pg_replication_slots
    where case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_lsn() end - restart_lsn > $_much_mib * 1048576.0
  union all select format('warning: The subscription %s of the database %s is paused, but tries again every 10 minutes, and can stop the server. '
      'Run \`alter subscription %I disable;\` there, and enable it when there is room. [subscription-writes]', to_json(subname), to_json(datname), subname)
    from pg_subscription join pg_database d on d.oid = subdbid where subenabled and $_is_braked
  union all select 'warning: Subscriptions were turned off for a start on a full volume. Delete the pod, so that they run again. [subscriptions-off]'
    where current_setting('max_logical_replication_workers') = '0' and not $_is_braked and current_setting('stateful_guardian.read_only', true) = ''
  union all select 'warning: archive_command fails or hangs, so the server keeps all WAL until the volume is full. Its log has the error. '
      'Mend the command or its destination, and run \`select pg_reload_conf();\`. [archive-fails]'
    from pg_stat_archiver where last_failed_time > greatest(last_archived_time, pg_postmaster_start_time())
      or $(if has_archive_backlog; then echo true; else echo false; fi) and not pg_is_in_recovery() and current_setting('archive_mode') <> 'off'
        and coalesce(last_archived_time < now() - interval '2 min', true)
  union all select format('warning: Nearly all of the %s connections for clients are in use, most of them by the user %s. Further clients are refused. '
      'Shrink that connection pool, end idle sessions with pg_terminate_backend(), or raise max_connections. [connections-running-out]',
      allowed, (select to_json(usename) from pg_stat_activity where datid is not null group by usename order by count(*) desc, usename limit 1))
    from (select current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int as allowed) setting
    where (select count(*) from pg_stat_get_activity(null) where datid is not null and usesysid is not null and pid <> pg_backend_pid()
      and coalesce(backend_type, 'client backend') = 'client backend') >= 0.9 * allowed
  union all (select format('warning: The database %s has used more than half of its transaction IDs or multixact IDs, and the server refuses writes before a wraparound. '
      'End the oldest transactions in pg_stat_activity and pg_prepared_xacts, and look for an old xmin in pg_replication_slots. '
      'Then run \`vacuumdb --all --freeze\`. [transaction-ids-running-out]', to_json(datname))
    from pg_database where datconnlimit <> -2 and not pg_is_in_recovery()
      and (age(datfrozenxid) - 1e8 > greatest(1e9, current_setting('autovacuum_freeze_max_age')::int)
        or mxid_age(datminmxid) - 1e8 > greatest(1e9, current_setting('autovacuum_multixact_freeze_max_age')::int))
    order by age(datfrozenxid) desc, datname limit 1)
  union all (select format('error: A page of the database %s has failed its checksum, and the log of the server names its file. If another member has the data, give this one '
      'new volumes with \`guardian volume replace\`. Otherwise run \`guardian restore dump -n ${GUARDIAN_NAMESPACE:-} ${GUARDIAN_SET:-} --backup latest --set-aside\`. '
      'After a repair by hand, run \`select pg_stat_reset();\` in that database. [checksum-failed]', to_json(datname))
    from pg_stat_database d where datname is not null and (to_jsonb(d) ->> 'checksum_failures')::bigint > 0 order by datname limit 1)
  union all select 'warning: This standby is not connected to a primary, so it serves old data. Its log says why. '
      'If the primary has removed the WAL that it needs, give it a new volume with \`guardian volume replace\`. [replica-disconnected]'
    where pg_is_in_recovery() and not exists (select from pg_stat_wal_receiver where coalesce(status, 'streaming') = 'streaming')
      and current_setting('restore_command', true) in ('', 'false')
  union all select 'warning: This standby is more than 5 minutes behind. If its replay is paused, run \`select pg_wal_replay_resume();\`. '
      'Otherwise end its long queries, or give it more CPU. [replica-behind]'
    from pg_stat_wal_receiver where latest_end_lsn > pg_last_wal_replay_lsn()
      and now() - pg_last_xact_replay_timestamp() > current_setting('recovery_min_apply_delay', true)::interval + '5 min'
  union all select 'warning: The guardian has lowered wal_keep_size, because the volume was nearly full. Point-in-time recovery may have a gap until '
      'the next base backup. Enlarge the volume, and the next log backup raises it. [wal-not-kept]'
    where current_setting('wal_keep_size', true) = '33MB' or current_setting('stateful_guardian.lowered_wal_keep_size', true) = 'on'"
}

# A pod keeps its `init` until its template changes.
report_old_init() {
  [ -d "$data_directory/pg_wal/pgsql_tmp_reserve" ] && [ -r "${GUARDIAN_DIR:-/guardian}/reserve-folder" ] || return 0
  { read -r _ && read -r _; } < "${GUARDIAN_DIR:-/guardian}/reserve-folder" ||
    echo "warning: This pod has the hook init of an earlier policy version, which can delete WAL on a full volume. Restart the pods with \`kubectl -n $GUARDIAN_NAMESPACE rollout restart statefulset ${GUARDIAN_POD%-*}\`. [old-init]"
}

is_braked() { [ -e "$data_directory/pg_wal/pgsql_tmp_reserve/brake" ]; }

report_shortages() {
  measure_volume "$data_directory/pg_wal/" || return 0
  sql_quietly "$(shortages_query)" || echo 'partial: no answer'
  report_old_init
  measure_volume "$data_directory" || return 0
  report_orphans
  if is_nearly_full || is_braked; then report_largest; fi
}
