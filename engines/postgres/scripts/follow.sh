#!/bin/sh
# Runs before PostgreSQL starts. The first pod of a new cluster creates the database, and the others copy it. A pod that has data
# follows the primary, after pg_rewind if it was the primary itself.
set -eu
: "${PRIMARY_SERVICE:=postgres-primary}"
. ./client.sh
. ./replication.sh
. ./clients.sh
. ./data.sh
. ./replication-rule.sh
. ./create.sh
. ./copy.sh
. ./primary.sh
. ../../shared/half-swapped.sh
. ../../postgres-basic/scripts/brake.sh

# Takes back what an interrupted switchover or a fence has set, and has the data follow the Service. A restored copy would
# otherwise follow the primary of the original.
reset_settings() {
  settings=$1/postgresql.auto.conf
  touch "$settings"
  [ -e "$1/recovery.signal" ] || sed -i "/^restore_command = 'false'/d" "$settings"
  sed -i -e "/ = 'yeS'\$/b" -e '/^default_transaction_read_only/d' -e '/^primary_conninfo/d' "$settings"
  echo "primary_conninfo = '$(conninfo_for "$PRIMARY_SERVICE")'" >> "$settings"
  remove_rejection "$1/pg_hba.conf"
  allow_replication "$1/pg_hba.conf"
}

allow_replication() {
  [ -w "$1" ] || return 0
  rules=$(missing_replication_rules "$1")
  [ -z "$rules" ] || printf '\n%s\n%s\n' '# Added by stateful-guardian for the standbys.' "$rules" >> "$1"
}

write_password_file() {
  rm -f /guardian/pgpass
  (umask 077 && printf '%s\n' "$PGPASSWORD" | sed -e 's,[\\:],\\&,g' -e 's,^,*:*:*:*:,' > /guardian/pgpass)
}

# PostgreSQL's programs refuse to run as root. Like the image's entry point, this script then continues as the user postgres.
run_as_postgres() {
  command -v gosu > /dev/null || fail "The container runs as root, and the image has no gosu. Set runAsUser to the id of the user postgres"
  mkdir -p "${aside%/*}"
  chown postgres "${aside%/*}"
  # Only root may be allowed to read the files of a Secret.
  for name in POSTGRES_USER POSTGRES_PASSWORD POSTGRES_DB POSTGRES_INITDB_ARGS; do export_setting "$name" ''; done
  exec gosu postgres sh "$0"
}

make_standby() {
  rm -f "$1/recovery.signal"
  (folder=$1 auto_conf=$1/postgresql.auto.conf reserve=$1/pg_wal/pgsql_tmp_reserve; [ ! -e "$auto_conf" ] || end_brake) || true
  reset_settings "$1" && touch "$1/standby.signal" && sync "$1/standby.signal" "$1"
}

# A node that was cut off starts this pod while it still stops the previous one on the same volume.
wait_for_previous_server() {
  for _ in $(seq 120); do
    if [ ! -e "$PGDATA/postmaster.pid" ] || [ -z "$GUARDIAN_OLD_IP" ]; then return; fi
    timeout 1 pg_isready -q -h "$GUARDIAN_OLD_IP" || [ $? = 1 ] || return 0
    sleep 1
  done
}

require_volume() {
  [ ! -e "$PGDATA/PG_VERSION" ] && [ -r /proc/self/mountinfo ] && is_container_storage || return 0
  fail "PGDATA ($PGDATA) is on no volume of the pod, so no database is started there. Mount the PVC there, or set PGDATA to a directory on the PVC"
}

require_usable_folder() {
  if is_volume_root; then
    [ "$(stat -c %u "$PGDATA")" = "$(id -u)" ] ||
      fail "PGDATA ($PGDATA) is the root of a volume that belongs to another user, which PostgreSQL refuses. If the volume has no data yet, set PGDATA to a directory within it. Otherwise run the container as the owner of the data, or as root"
  elif ! mkdir -p "${PGDATA%/*}" || [ ! -w "${PGDATA%/*}" ]; then
    fail "This user cannot write to ${PGDATA%/*}, where a copy of the data directory is prepared. Set fsGroup in the pod's securityContext"
  fi
  if [ -d "$PGDATA" ] && [ ! -e "$PGDATA/PG_VERSION" ] && [ ! -e "$aside.half" ]; then
    if is_volume_root; then ! has_entries "$PGDATA"; else rmdir "$PGDATA" 2> /dev/null; fi ||
      fail "$PGDATA has files, but no PG_VERSION. They are left alone. Set PGDATA to the folder of the database"
  fi
  # With fsGroup, the kubelet lets the group write to the data directory, which PostgreSQL refuses.
  chmod g-w,o-rwx "$PGDATA" 2> /dev/null || true
}

# Ends the script if the data can follow the primary. It returns only if it is certain that everything has to be copied.
reuse_data() {
  find_primary || start_without_primary
  rm -f "$aside.first"
  cluster=$(sql_on "$primary" 'select system_identifier from pg_control_system()') || { is_standby && exit 0; exit 1; }
  own_cluster=$(control_value 'Database system identifier') || own_cluster=''
  [ -n "$own_cluster" ] ||
    fail "The file global/pg_control in $PGDATA cannot be read, so the data is left alone. If it is damaged, replace it by a copy: guardian volume replace -n $GUARDIAN_NAMESPACE $GUARDIAN_SET --pod $GUARDIAN_POD"
  [ "$cluster" = "$own_cluster" ] ||
    fail "The data in $PGDATA belongs to another database than the primary $primary, and is left alone. To replace it by a copy, delete the pod's PVC"
  if ! is_standby; then
    # pg_rewind would not notice that such a former primary has its own writes.
    if [ "$(own_timeline)" = "$primary_timeline" ] || [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ]; then return; fi
  elif [ "$(control_value 'Database cluster state')" != 'shut down in recovery' ]; then
    # pg_rewind cannot read a standby that has crashed. It goes on where it was, unless it could never start there.
    is_past_fork "$primary" "$(control_value "Min recovery ending loc's timeline")" "$(control_value 'Minimum recovery ending location')" && return
    exit 0
  fi
  if ! rewind; then
    has_data || return 0
    case $rewind_output in
    "" | *onnection* | *"could not connect"*) is_standby && exit 0; fail "pg_rewind has lost the primary. The data is unchanged";;
    esac
    # pg_rewind refuses a database without checksums or wal_log_hints, even if it has nothing to do.
    if ! is_standby || [ "$(own_timeline)" != "$primary_timeline" ]; then return; fi
  fi
  # Until a copy is possible, the standby serves its old data.
  wal_is_recycled && ! primary_is_full || exit 0
}

require_volume
refuse_half_swapped "$PGDATA"
if [ "$(id -u)" = 0 ]; then run_as_postgres; fi
if [ -n "$STANDBY_LOGIN" ]; then write_password_file; fi
prepare_reserve "$PGDATA"
recover_data_directory
if has_data; then require_same_major_version; fi
require_usable_folder
wait_for_previous_server
rm -rf "$aside.new"
if has_data; then
  rm -rf "$aside.old"
  reset_settings "$PGDATA"
  reuse_data
  echo "The data cannot follow the primary, so everything is copied."
elif data_is_missing; then
  find_primary || fail_for_missing_data
elif [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER/$GUARDIAN_ORDINAL" = "new/new/${GUARDIAN_FIRST_ORDINAL:-0}" ] && [ ! -e "$aside.half" ]; then
  create_database
  exit 0
else
  wait_for_primary
fi
rm -rf "$aside.old"
copy_everything
