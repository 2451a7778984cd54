# shellcheck shell=sh disable=SC2154 # brake.sh measures the volume.
. ./brake.sh

# drop_old_wal FOLDER makes room for a recovery when the reserve is used up. It deletes the oldest segments that only wal_keep_size
# has kept: those before the last checkpoint, which neither a slot, archive_command nor the recovery of a base backup needs.
drop_old_wal() {
  [ -e "$1/pg_wal/pgsql_tmp_reserve/brake" ] && [ ! -e "$1/backup_label" ] && [ -z "$(ls "$1/pg_replslot")" ] || return 0
  measure_log "$1" && is_full || return 0
  redo=$(export LC_ALL=C; pg_controldata "$1" 2> /dev/null | sed -n 's/.*REDO WAL file: *[0-9A-F]\{8\}//p')
  for old in "$1"/pg_wal/????????????????????????; do
    name=${old##*/}
    case $name in *[!0-9A-F]*) continue;; esac
    [ $((0x${name#????????})) -lt $((0x${redo:-0})) ] && [ "$free_mib" -lt $((segment_mib * 2)) ] || return 0
    [ ! -e "$1/pg_wal/archive_status/$name.ready" ] || return 0
    echo "The reserve is used up, so the old WAL segment $name is deleted. A standby that lacks it needs a new copy, and point-in-time recovery a new base backup."
    rm -f "$old" "$1/pg_wal/archive_status/$name.done"
    free_mib=$((free_mib + segment_mib))
  done
}
