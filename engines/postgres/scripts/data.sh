# shellcheck shell=sh
# These files and folders are beside the data directory:
#   .new    a data directory that is being created or copied
#   .old    the previous data directory, while the new one takes its place
#   .half   the data may be half rewound. The file has the boot id and the output of pg_rewind
#   .first  this pod starts the cluster after all pods were lost
: "${PGDATA:?set PGDATA to a folder within the volume}"
PGDATA=${PGDATA%/}

# Completes or undoes what an interrupted run has left. A copy is complete before the old data directory is renamed.
recover_data_directory() {
  if [ ! -d "$PGDATA" ] && [ -d "$PGDATA.old" ] && [ -d "$PGDATA.new" ]; then
    mv "$PGDATA.new" "$PGDATA"
    rm -f "$PGDATA.half"
  fi
  if [ -e "$PGDATA.half" ] && rewind_changed_nothing; then rm "$PGDATA.half"; fi
}

# pg_rewind announces its first change. After a reboot, that line may have been lost.
rewind_changed_nothing() {
  [ "$(head -n 1 "$PGDATA.half")" = "$(cat /proc/sys/kernel/random/boot_id)" ] && ! grep -q 'rewinding from' "$PGDATA.half"
}

has_data() { [ -e "$PGDATA/PG_VERSION" ] && [ ! -e "$PGDATA.half" ]; }

is_standby() { [ -e "$PGDATA/standby.signal" ]; }

control_value() { LC_ALL=C pg_controldata | sed -n "s/^$1: *//p"; }

major_version() { pg_ctl --version | sed 's/^[^0-9]*\([0-9]*\).*/\1/'; }

require_same_major_version() {
  [ "$(cat "$PGDATA/PG_VERSION")" = "$(major_version)" ] ||
    fail "The data in $PGDATA is from PostgreSQL $(cat "$PGDATA/PG_VERSION"), and is incompatible with version $(major_version) of the image. It is unchanged. Go back to the previous image: guardian update abort -n $GUARDIAN_NAMESPACE $GUARDIAN_SET"
}

# Succeeds if this volume has held the database, and nothing explains why the data directory is missing.
data_is_missing() {
  case $GUARDIAN_DATA in
  member | copy) [ ! -e "$PGDATA/PG_VERSION" ] && [ ! -e "$PGDATA.half" ];;
  *) return 1;;
  esac
}

fail_for_missing_data() {
  fail "This volume belongs to a member, but there is no database in $PGDATA, and no empty one is started. Set PGDATA to the folder that has the file PG_VERSION. If the data is lost, delete the pod's PVC"
}
