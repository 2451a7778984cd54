# shellcheck shell=sh disable=SC2154 # room.sh measures the volume.
# Has the running server give back the space of WAL that nobody needs. All of this takes a superuser.

STANDBYS="select count(*) from pg_stat_replication
  where application_name <> 'pg_basebackup' and not exists (select from pg_replication_slots where active_pid = pid)"

# A checkpoint removes the WAL of a standby without a slot. So the reserve remembers for an hour how many have to be there for an early one.
remember_standbys() {
  _count=$(sql_quietly "$STANDBYS" 2> /dev/null) || return 0
  while [ "$_count" -gt 0 ]; do
    touch "$reserve/standby-$_count" || return 0
    _count=$((_count - 1))
  done
}

# run_checkpoint [STATEMENT_BEFORE]
run_checkpoint() { reload && sql_quietly "${1:-}checkpoint" > /dev/null 2>&1 && measure_room "$folder"; }

# Turns one segment that is ready for reuse into free blocks, which the tables can use too. The server has to move past it for that.
shed_segment() {
  _settings=$(if [ -e "$reserve/brake" ]; then brake_settings; fi; echo "wal_recycle = 'ofF'")
  replace_lines "$auto_conf" is_brake_setting '' "$_settings" && run_checkpoint 'select pg_switch_wal(); '
}

was_connected_recently() { [ -e "$reserve/standby-$1" ] && [ $(($(date +%s) - $(stat -c %Y "$reserve/standby-$1"))) -lt 3600 ]; }

archive_holds_oldest() {
  set -- "$folder"/pg_wal/????????????????????????
  [ -e "$folder/pg_wal/archive_status/${1##*/}.ready" ]
}

# slot_holds MEBIBYTES succeeds if a slot holds this much before the present segment.
slot_holds() {
  [ "$(sql_quietly "select count(*) from pg_replication_slots where div(restart_lsn - '0/0', $segment_bytes) + $((($1 << 20) / segment_bytes)) <=
    div(case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_lsn() end - '0/0', $segment_bytes)")" != 0 ]
}

# Halves the WAL that the guardian keeps for point-in-time recovery. The older half is usually in the archive already.
lower_our_keep() {
  _half=$(((kept_mib < live_mib ? kept_mib : live_mib) / 2))
  if archive_holds_oldest || slot_holds $((kept_mib < live_mib ? kept_mib : live_mib - segment_mib)); then return 0; fi
  [ $_half -ge $((4 * segment_mib)) ] || _half=0
  _lowered=$((((_half > owners_mib ? _half : owners_mib) + 14) / 16 * 16 + 1))
  [ $_lowered -lt "$kept_mib" ] && [ "$live_mib" -gt $((_lowered + segment_mib)) ] || return 0
  replace_lines "$auto_conf" is_about_our_keep '' "wal_keep_size = '${_lowered}MB'
stateful_guardian.lowered_wal_keep_size = 'on'" && run_checkpoint
}

# Sets `needed_mib` to the WAL before the present segment that wal_keep_size or a slot holds. It fails if the archive or a standby is behind.
find_needed_wal() {
  ! archive_holds_oldest || return 1
  _row=$(sql_quietly "select concat_ws(' ',
    greatest(pg_size_bytes(current_setting('wal_keep_size')) / $segment_bytes,
      present - (select min(restart_lsn - '0/0')::bigint / $segment_bytes from pg_replication_slots)) * $segment_bytes >> 20,
    ($STANDBYS and (flush_lsn - '0/0')::bigint / $segment_bytes >= present),
    (select count(*) from pg_replication_slots where not active))
    from cast(div(pg_current_wal_lsn() - '0/0', $segment_bytes) as bigint) present where current_setting('is_superuser')::bool" 2> /dev/null) || return 1
  # shellcheck disable=SC2086 # They are numbers.
  set -- $_row
  [ $# = 3 ] && ! was_connected_recently $(($2 + 1)) || return 1
  needed_mib=$1 inactive_slots=$3
}

# A checkpoint stops the server if it finds no free block. This measures again, and fails if files other than WAL have grown fast since the
# last measurement. It does not wait, because they would take the block that the read-only mode needs.
free_space_will_last() {
  _earlier=$((free_mib + live_mib + ready_mib))
  measure_room "$folder" && [ "$free_mib" -gt 0 ] && [ "$free_mib" -gt $((20 * (_earlier - free_mib - live_mib - ready_mib))) ]
}

# An idle session can keep a deleted segment open, so that its blocks are not freed. One is shed only if that loss would cause no brake.
trim_wal() {
  for _ in 1 2 3; do
    [ "$blocks_mib" -lt $((4 * segment_mib + 2)) ] && [ "$free_mib" -gt 0 ] && find_needed_wal || return 0
    if [ "$live_mib" -ge $((needed_mib + 2 * segment_mib)) ]; then
      free_space_will_last && run_checkpoint || return 0
    else
      [ $((blocks_mib + ready_mib)) -ge $((5 * segment_mib + 2)) ] && [ "$live_mib" -gt "$needed_mib" ] && [ "$inactive_slots" = 0 ] &&
        free_space_will_last && shed_segment || return 0
    fi
  done
}
