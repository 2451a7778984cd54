# shellcheck shell=sh disable=SC2034 # No script uses all of the variables.
# Measures the room on the volume of the WAL as PostgreSQL has it. That needs no running server. All sizes are mebibytes.
#
# The reserve is a folder in pg_wal, so it is on that volume, and no copy of the database has it. It has these files:
#
#   first, second   three segments of space. Each of them is enough for one crash recovery
#   brake           says that the server was read-only at the last measurement
#   wal-was-left    says that the last part was released although the log had not run out
#   full            says that this standby would be read-only as a primary
#   standby-N       says when this many standbys without a slot were last connected
#   owners-keep     has the owner's wal_keep_size
. ../../shared/disk.sh

# measure_room FOLDER fails if this data directory has no database. It sets:
#
#   ready_mib, live_mib   the segments that are ready for reuse, and the others
#   blocks_mib            the space that would be free without the reserve and without temporary files
measure_room() {
  reserve=$1/pg_wal/pgsql_tmp_reserve auto_conf=$1/postgresql.auto.conf temporary_mib=0
  [ -e "$auto_conf" ] && measure_volume "$1/pg_wal/" || return 1
  count_segments "$1"/pg_wal/????????????????????????
  if [ -d "$1/base/pgsql_tmp" ] && [ "$(stat -c %d "$1/base/pgsql_tmp/")" = "$(stat -c %d "$1/pg_wal/")" ]; then
    temporary_mib=$(du -sk "$1/base/pgsql_tmp/" 2> /dev/null || true)
    temporary_mib=$((${temporary_mib%%[!0-9]*} + 0 >> 10))
  fi
  blocks_mib=$((free_mib + temporary_mib + $(size_of first) + $(size_of second)))
}

# count_segments FILE... searches the newest timeline for the first segment that the server has not written to.
count_segments() {
  eval "newest_segment=\${$#}"
  # shellcheck disable=SC2154 # The line above sets it.
  segment_bytes=$(stat -c %s "$newest_segment" 2> /dev/null) || segment_bytes=16777216
  segment_mib=$((segment_bytes > 16777216 ? segment_bytes >> 20 : 16))
  _all=$# _written=0
  set -- "${newest_segment%????????????????}"????????????????
  _unwritten=$(($# + 1))
  while [ $((_unwritten - _written)) -gt 1 ]; do
    _middle=$(((_written + _unwritten) / 2))
    if eval "is_unwritten \"\${$_middle}\""; then _unwritten=$_middle; else _written=$_middle; fi
  done
  ready_mib=$((($# - _written) * segment_bytes >> 20))
  live_mib=$(((_all * segment_bytes >> 20) - ready_mib))
}

# is_unwritten FILE [OFFSET] reads the position in the header of a page. A recycled segment still has that of its former name, and a new one has zeros.
is_unwritten() {
  _name=${1##*/????????}
  _position=$(od -An -j$((${2:-0} + 8)) -N8 -tx8 "$1" 2> /dev/null) && [ -n "$_position" ] &&
    [ $((0x${_position##* })) -lt $(((0x${_name%????????} << 32) + 0x${_name#????????} * segment_bytes)) ]
}

size_of() { if [ -e "$reserve/$1" ]; then echo $(($(stat -c %s "$reserve/$1") >> 20)); else echo 0; fi; }

has_ample_room() { [ "$blocks_mib" -ge $((8 * segment_mib)) ]; }

# Succeeds if the next segment does not fit beside the reserve. A checkpoint also stops the server if it finds no block for its small files.
needs_brake() { [ $((blocks_mib + ready_mib)) -lt $((4 * segment_mib + 2)) ] || [ "$blocks_mib" -lt $((segment_mib + 8)) ]; }

# segments_fit COUNT succeeds if they fit right now, beside the reserve and the temporary files.
segments_fit() { [ "$free_mib" -gt 0 ] && [ $((free_mib + ready_mib)) -gt $(($1 * segment_mib)) ]; }
