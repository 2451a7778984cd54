# shellcheck shell=sh
# shellcheck disable=SC2154 # follow.sh sets `primary`, `primary_timeline` and `aside`.
# A connection to a primary whose node is lost ends after about 15 s.
source_server() { echo "host=$primary keepalives_idle=5 keepalives_interval=3 keepalives_count=3"; }

# Rewinds what only this pod has written. It fails if the data cannot be made to follow the primary in this way.
rewind() {
  # After a crash, pg_rewind starts `postgres --single`. If that fails for lack of a name, everything is copied.
  name_unknown_user || true
  # After a crash, pg_rewind takes the lock file for that of a running server. Without the file, a server that does run ends
  # within a minute. A small database is copied sooner than that.
  if [ -e "$PGDATA/postmaster.pid" ] && [ "$(du -sm "$PGDATA/base" | cut -f1)" -ge 1024 ]; then
    mv "$PGDATA/postmaster.pid" "$aside.lock"
  fi
  if [ -e "$aside.lock" ]; then sleep 65; rm "$aside.lock"; fi
  # pg_rewind 15 reads the primary's timeline from its last checkpoint, and would find nothing to do before the next one.
  if [ "$(sql_on "$primary" 'select timeline_id from pg_control_checkpoint()')" != "$primary_timeline" ]; then
    psql -d "$(source_server)" -XAtqc checkpoint || fail "The primary $primary has not made the checkpoint that pg_rewind needs"
  fi
  # On the primary's timeline, pg_rewind only compares. A primary that hangs must not keep such a standby from the failover.
  if [ "$(own_timeline)" = "$primary_timeline" ]; then set -- timeout 15; fi
  cat /proc/sys/kernel/random/boot_id > "$aside.half" && sync "$aside.half" "${aside%/*}" || exit 1
  # pg_rewind deletes each file that the primary lacks. In the root of a volume, that would include the mark.
  target=$PGDATA status=0
  if is_volume_root; then target=$aside.moving; move_aside "$PGDATA" PG_VERSION || exit 1; fi
  in_c_locale "$@" pg_rewind -D "$target" --source-server="$(source_server)" >> "$aside.half" 2>&1 || status=$?
  if is_volume_root; then finish_moves "$PGDATA" PG_VERSION || exit 1; fi
  rewind_output=$(tail -n +2 "$aside.half")
  echo "$rewind_output"
  if [ $status = 0 ]; then
    make_standby "$PGDATA" && rm "$aside.half" || exit 1
  elif rewind_changed_nothing; then
    rm "$aside.half"
  fi
  return $status
}

# Succeeds if the primary says that it has removed the WAL segment with which this standby would go on.
wal_is_recycled() {
  next=$(control_value 'Minimum recovery ending location')
  if [ "$next" = 0/0 ]; then next=$(control_value 'Latest checkpoint location'); fi
  [ "$(sql_on "$primary" "select count(*) from pg_ls_waldir() where right(name, 16) = right(pg_walfile_name('$next'::pg_lsn + 1), 16)")" = 0 ]
}

# A base backup makes a checkpoint and begins two WAL segments, which can stop such a primary.
primary_is_full() { [ -n "$(sql_on "$primary" "select current_setting('stateful_guardian.read_only', true)")" ]; }

# Replaces the data by a base backup. The old data stays until the copy is complete, if there is room for both.
copy_everything() {
  ! primary_is_full || fail "The primary's volume is full, so nothing is copied yet"
  version=$(sql_on "$primary" "select current_setting('server_version_num')::int / 10000")
  [ "$version" = "$(major_version)" ] ||
    fail "The primary runs PostgreSQL $version, and the image has version $(major_version), so nothing is copied"
  refusal=$(timeout 20 psql -d "host=$primary replication=true" -XAtqc IDENTIFY_SYSTEM 2>&1) || case $?/$refusal in
  124/* | 143/* | *"timeout expired"*) fail "A replication connection to the primary has timed out, so nothing is copied";;
  *) echo "$refusal" >&2; fail "The primary refuses replication connections, so nothing is copied. Allow them for the user $PGUSER in its pg_hba.conf";;
  esac
  needed=$(sql_on "$primary" 'select (1.2 * sum(pg_database_size(oid)) / 1024 + 262144)::bigint from pg_database')
  if has_entries "$PGDATA" && [ "$(df -Pk "$PGDATA" | awk 'NR == 2 { print $4 }')" -lt "$needed" ]; then
    # The script ends here if that program is missing or broken.
    pg_basebackup --help > /dev/null
    echo "There is no room for two copies, so the old data is deleted first."
    : > "$aside.half"
    if is_volume_root; then rm -f "$PGDATA/PG_VERSION"; each_entry "$PGDATA" rm -rf; else rm -rf "$PGDATA"; fi
  fi
  pg_basebackup -D "$aside.new" -d "$(source_server)" --checkpoint=fast
  make_standby "$aside.new"
  install_new_data
}
