# shellcheck shell=sh disable=SC2034 # No script uses all of the variables.
# What happens on a full volume. It needs no running server, so `init` can do it too.
#
# The reserve is a folder in pg_wal, so it is on the volume of the log, and no copy of the database has it. It has these files:
#
#   first    one half of the space, which is released when the volume is full
#   second   the other half, which is released only if the server needs it for a recovery
#   brake    says that the server has to be read-only
#   archived says that point-in-time recovery has closed a segment since then
. ../../shared/disk.sh

# The spelling tells this setting from that of an owner or of a switchover. ALTER SYSTEM keeps it when it rewrites the file.
BRAKE="default_transaction_read_only = 'yeS'"

# measure_log FOLDER measures the volume of the log of this data directory, and fails if there is no database.
measure_log() {
  reserve=$1/pg_wal/pgsql_tmp_reserve auto_conf=$1/postgresql.auto.conf segment_mib=16
  for _segment in "$1"/pg_wal/????????????????????????; do
    if _bytes=$(stat -c %s "$_segment" 2> /dev/null) && [ "$_bytes" -gt 16777216 ]; then segment_mib=$((_bytes >> 20)); fi
    break
  done
  [ -e "$auto_conf" ] && measure_volume "$1/pg_wal/"
}

# The server stops with PANIC if it cannot create another segment.
is_full() { [ "$free_mib" -le "$segment_mib" ]; }

has_brake_setting() { grep -qsxF "$BRAKE" "$auto_conf"; }

# The mark comes first, because it needs no space. The last line of the settings wins, and the owner's own one stays.
set_brake() {
  touch "$reserve/brake" || true
  rm -f "$reserve/first"
  touch "$reserve/brake"
  has_brake_setting || printf '\n%s\n' "$BRAKE" >> "$auto_conf"
}

# prepare_reserve FOLDER runs in `init`. Its note tells reserve.sh that a new pod would release a reserve in this data directory.
prepare_reserve() {
  { echo "$1" | tee /guardian/reserve-folder; } > /dev/null 2>&1 || true
  [ -d "$1/pg_wal/pgsql_tmp_reserve" ] && measure_log "$1" || return 0
  if is_full; then
    echo "The volume is full, so its reserve is released, and PostgreSQL starts read-only."
    rm -f "$reserve/second"
    set_brake || true
  elif [ -e "$reserve/brake" ]; then
    set_brake || true
  fi
}
