# shellcheck shell=sh disable=SC2034,SC2154 # room.sh sets the variables, and no script uses all of them.
# What happens on a full volume. It needs no running server, so `init` can do it too. `folder` is the data directory.
. ./room.sh

. ./settings-file.sh

. ./old-wal.sh

# The spelling tells these settings from those of an owner or of a switchover. ALTER SYSTEM keeps it, whereas it drops comments.
is_brake_setting() {
  case $1 in
    "default_transaction_read_only = 'yeS'" | "autovacuum = 'ofF'" | "wal_recycle = 'ofF'") ;;
    "max_logical_replication_workers = '00'" | "wal_retrieve_retry_interval = '600001'" | 'stateful_guardian.read_only = '*) ;;
    *) return 1;;
  esac
}

is_lockout() { case $1 in *'# stateful-guardian: the volume is full'*) ;; *) return 1;; esac; }

has_last_part() { [ "$(size_of second)" -gt "$segment_mib" ]; }

# A reader or a subscription can write WAL in spite of the brake. They must not use up the space of the last recovery.
is_last_rescue() { ! has_last_part && [ ! -e "$reserve/wal-was-left" ] && [ $((blocks_mib + ready_mib)) -lt $((2 * segment_mib + 8)) ]; }

# Autovacuum goes on while the WAL has room, because it gives back the space of a failed import.
brake_settings() {
  echo "stateful_guardian.read_only = 'stateful-guardian has added the next lines, because the volume was full. In a copy, or without the guardian, delete this line and those with the values yeS, ofF, 00 and 600001, and reload the server.'"
  echo "default_transaction_read_only = 'yeS'"
  [ "$ready_mib" -ge $((2 * segment_mib)) ] || echo "autovacuum = 'ofF'"
  # This file has 8 bytes in a server without subscriptions.
  [ "$(stat -c %s "$folder/pg_logical/replorigin_checkpoint" 2> /dev/null || echo 0)" -gt 8 ] || return 0
  # Otherwise, a subscription repeats a transaction that does not fit every 5 s, and its dead rows take each block that is freed.
  echo "wal_retrieve_retry_interval = '600001'"
  # At a start, it runs at once in spite of that interval. It would take the last blocks, which the owner needs to log in.
  has_last_part || echo "max_logical_replication_workers = '00'"
}

# XFS counts the blocks of a deleted file as free only later, so the volume is not measured again.
release() {
  free_mib=$((free_mib + $(size_of "$1")))
  rm -f "$reserve/$1"
}

set_lockout() { [ ! -w "$folder/pg_hba.conf" ] || [ -L "$folder/pg_hba.conf" ] || replace_lines "$folder/pg_hba.conf" is_lockout "$1" ''; }

set_brake() {
  release first
  touch "$reserve/brake" && replace_lines "$auto_conf" is_brake_setting '' "$(brake_settings)" || return 1
  if is_last_rescue; then
    set_lockout 'host all all all reject # stateful-guardian: the volume is full. In a copy, or without the guardian, delete this line.'
  else
    set_lockout ''
  fi
}

end_brake() { replace_lines "$auto_conf" is_brake_setting '' '' && set_lockout '' && rm -f "$reserve/brake" "$reserve/wal-was-left"; }

is_in_standby_mode() { [ -e "$folder/standby.signal" ]; }

# If the last page of the log is still free, other files have filled the volume. The clients are then not locked out.
release_last_part() {
  if ! is_unwritten "$newest_segment" $((segment_bytes - 8192)); then
    rm -f "$reserve/wal-was-left"
  elif has_last_part; then
    touch "$reserve/wal-was-left" || true
  fi
  release second
}

# Gives a server that does not run as much of the reserve as its recovery needs.
release_for_recovery() {
  if is_in_standby_mode; then
    if ! has_ample_room || ! segments_fit 1; then release first; release second; fi
  else
    if needs_brake || [ "$free_mib" -le "$segment_mib" ]; then release first; fi
    segments_fit 1 || release_last_part
  fi
}

# prepare_reserve FOLDER runs in `init`. Its note tells reserve.sh that a new pod would release a reserve in this data directory.
# The `init` of postgres-basic@4 and postgres@5 writes only the first line.
prepare_reserve() {
  folder=$1
  { printf '%s\n' "$1" measures | tee "${GUARDIAN_DIR:-/guardian}/reserve-folder"; } > /dev/null 2>&1 || true
  reserve=$1/pg_wal/pgsql_tmp_reserve auto_conf=$1/postgresql.auto.conf
  [ -r "$auto_conf" ] || return 0
  if [ -d "$reserve" ] && measure_room "$1"; then
    release_for_recovery
    drop_old_wal
    if ! is_in_standby_mode && needs_brake; then
      echo "The volume is full, so its reserve is released, and PostgreSQL starts read-only."
      set_brake || true
      return
    fi
  fi
  end_brake || true
}
