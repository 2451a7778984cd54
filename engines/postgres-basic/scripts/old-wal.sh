# shellcheck shell=sh disable=SC2154 # room.sh measures the volume.
has_room_for() { [ "$blocks_mib" -gt 0 ] && [ $((blocks_mib + ready_mib)) -gt $(($1 * segment_mib)) ]; }

# Makes room for a recovery when the reserve is not enough. It deletes segments that only the guardian's own wal_keep_size has kept:
# those before the last checkpoint that neither the owner's value, a slot, archive_command nor the recovery of a base backup needs.
drop_old_wal() {
  # No brake keeps a standby from using up its room before the first check.
  if is_in_standby_mode; then goal=8; else goal=2; fi
  ! has_room_for $((goal / 2)) || return 0
  find_our_keep && [ ! -e "$folder/backup_label" ] && [ -z "$(ls "$folder/pg_replslot")" ] || return 0
  { read -r owners_mib < "$reserve/owners-keep"; } 2> /dev/null || return 0
  redo=$(export LC_ALL=C; pg_controldata "$folder" 2> /dev/null | sed -n 's/.*REDO WAL file: *[0-9A-F]\{8\}//p')
  for old in "$folder"/pg_wal/????????????????????????; do
    name=${old##*/}
    case $name in *[!0-9A-F]*) continue;; esac
    [ $((0x${name#????????})) -lt $((0x${redo:-0})) ] && [ ! -e "$folder/pg_wal/archive_status/$name.ready" ] || return 0
    [ "$live_mib" -ge $((owners_mib + 2 * segment_mib)) ] && ! has_room_for $goal || return 0
    echo "The volume is full, so the WAL segment $name is deleted, which only point-in-time recovery has kept. Its archive may get a gap."
    rm -f "$old" "$folder/pg_wal/archive_status/$name.done"
    blocks_mib=$((blocks_mib + (segment_bytes >> 20))) live_mib=$((live_mib - (segment_bytes >> 20)))
  done
}
