# shellcheck shell=sh
. ./mounts.sh

. ./in-place.sh

# The names of these files and folders begin with `$aside`. They are beside the data directory, or inside of it if it is the root of
# its volume. pg_basebackup skips names that begin with pgsql_tmp.
#   .new    a data directory that is being created or copied
#   .old    the previous data directory, while the new one takes its place
#   .half   the data may be half rewound. The file has the boot id and the output of pg_rewind
#   .first  this pod starts the cluster after all pods were lost
locate_data() {
  : "${PGDATA:?set PGDATA to the data directory}"
  PGDATA=${PGDATA%/}
  find_mount "$PGDATA"
  if is_volume_root; then aside=$PGDATA/pgsql_tmp_guardian; else aside=$PGDATA; fi
}
is_volume_root() { [ "$mount_point" = "$PGDATA" ]; }
locate_data

# Completes or undoes what an interrupted run has left. A copy is complete before the old data directory is renamed.
recover_data_directory() {
  if is_volume_root; then
    finish_moves "$PGDATA" PG_VERSION
  elif [ ! -d "$PGDATA" ] && [ -d "$aside.old" ] && [ -d "$aside.new" ]; then
    mv "$aside.new" "$PGDATA"
    rm -f "$aside.half"
  fi
  if [ -e "$aside.half" ] && rewind_changed_nothing; then rm "$aside.half"; fi
}

# Puts the complete data directory `.new` in the place of the present one.
install_new_data() {
  if is_volume_root; then
    replace_entries "$PGDATA" PG_VERSION "$aside.new"
  else
    if [ -d "$PGDATA" ]; then mv "$PGDATA" "$aside.old"; fi
    mv "$aside.new" "$PGDATA"
  fi
  rm -rf "$aside.half" "$aside.old"
}

# pg_rewind announces its first change. After a reboot, that line may have been lost.
rewind_changed_nothing() {
  [ "$(head -n 1 "$aside.half")" = "$(cat /proc/sys/kernel/random/boot_id)" ] && ! grep -q 'rewinding from' "$aside.half"
}

has_data() { [ -e "$PGDATA/PG_VERSION" ] && [ ! -e "$aside.half" ]; }

is_standby() { [ -e "$PGDATA/standby.signal" ]; }

# in_c_locale COMMAND...
in_c_locale() (export LC_ALL=C; "$@")

control_value() { in_c_locale pg_controldata | sed -n "s/^$1: *//p"; }

major_version() { pg_ctl --version | sed 's/^[^0-9]*\([0-9]*\).*/\1/'; }

require_same_major_version() {
  [ "$(cat "$PGDATA/PG_VERSION")" = "$(major_version)" ] ||
    fail "The data in $PGDATA is from PostgreSQL $(cat "$PGDATA/PG_VERSION"), and the image has version $(major_version). It is unchanged. Go back to the previous image: guardian update abort -n $GUARDIAN_NAMESPACE $GUARDIAN_SET"
}

# Succeeds if this volume has held the database, and nothing explains why the data directory is missing.
data_is_missing() {
  case $GUARDIAN_DATA in
  member | copy) [ ! -e "$PGDATA/PG_VERSION" ] && [ ! -e "$aside.half" ];;
  *) return 1;;
  esac
}

fail_for_missing_data() {
  fail "This volume belongs to a member, but there is no database in $PGDATA, and no empty one is started. Set PGDATA to the folder with PG_VERSION. If the data is lost, delete the pod's PVC"
}
