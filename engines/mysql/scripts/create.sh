#!/bin/bash
# Gives a new volume an empty database in which root has its password. That is no transaction, so the database fits every group.
. ./client.sh
. ./password.sh

. ../../postgres/scripts/mounts.sh

. ../../postgres/scripts/in-place.sh

data=${DATA_FOLDER:=/var/lib/mysql/data}
data=${data%/}
statements=/guardian/mysql-root.sql

# A new database is prepared in `$aside.new`. That is beside the data folder, or inside of it if it is the root of its volume.
find_mount "$data"
is_volume_root() { [ "$mount_point" = "$data" ]; }
if is_volume_root; then aside=$data/guardian-init; else aside=$data; fi

# Prints the series of a version, such as 8.4.
series() {
  sed -n 's/^\(.* Ver \)\{0,1\}\([0-9]*\.[0-9]*\)\..*/\2/p'
}

# Succeeds if this pod will be able to clone another member. CLONE works only within one series.
has_donor() {
  local peer own theirs
  own=$(mysqld --version | series)
  for peer in $GUARDIAN_PEERS; do
    theirs=$(sql "select member_version from performance_schema.replication_group_members
      where member_id = @@server_uuid and member_state = 'ONLINE'" "$peer" | series) || continue
    [ -n "$theirs" ] || continue
    [ "$theirs" != "$own" ] || return 0
    echo "$peer runs MySQL $theirs, which this image with MySQL $own cannot clone." >&2
  done
  return 1
}

# Prepares the database in another folder, so that an interruption leaves no incomplete one in its place.
initialize() {
  local as_user=()
  check_password_length "Choose a shorter one in the Secret, and restart the pod."
  rm -rf "$aside.new"
  mkdir "$aside.new" || fail "The folder $aside.new cannot be created. with.dataFolder must be on a volume that this user can write."
  trap 'rm -f "$statements"' EXIT
  (umask 077 && : > "$statements")
  cat > "$statements" <<END
set sql_log_bin = 0;
set sql_mode = '';
alter user root@localhost identified by $(quoted "$MYSQL_PWD");
create user root identified by $(quoted "$MYSQL_PWD");
grant all on *.* to root with grant option;
END
  # mysqld refuses to run as root. The image's entry point starts it as the user mysql.
  if ((EUID == 0)); then
    chown mysql "$statements" "$aside.new"
    as_user=(--user=mysql)
  fi
  mysqld --initialize-insecure --datadir="$aside.new" --init-file="$statements" --tmpdir=/guardian "${as_user[@]}"
}

# After a snapshot that was not taken at one moment, the server may count a transaction that its tables lack. A clone is exact.
replace_restored_data() {
  has_donor || fail "$data was restored from a snapshot, and is kept until a clone can replace it, but no member that it could clone is ONLINE and reachable." \
    "Bring the group back first, and check that init containers can reach the other pods."
  initialize
  if is_volume_root; then replace_entries "$data" mysql "$aside.new"; return; fi
  rm -rf "$data.old"
  mv -T "$data" "$data.old"
  mv -T "$data.new" "$data"
  rm -rf "$data.old"
}

check_that_no_data_is_hidden() {
  [ ! -e "${data%/*}/mysql.ibd" ] || fail "There is no database in $data, but one in ${data%/*}. Set with.dataFolder and the server's --datadir to that folder."
  ! has_entries "$data" ||
    fail "$data has files, but no system tables. Check with.dataFolder. To clone another member instead, delete the PVC of $GUARDIAN_POD and the pod."
}

check_that_the_volume_may_be_empty() {
  case $GUARDIAN_DATA in
    new | left) ;;
    member) fail "$GUARDIAN_POD has the volume of a member, but $data is empty or missing. Check with.dataFolder and the mount of the volume." \
      "If the data is lost, delete the PVC and the pod, and the new pod clones another member.";;
    *) has_donor || fail "$data is empty or missing, the guardian does not know that this volume is new, and no member can be cloned." \
      "Check with.dataFolder, and run guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET.";;
  esac
}

if is_volume_root; then finish_moves "$data" mysql; fi
if [ ! -d "$data/mysql" ]; then
  check_that_no_data_is_hidden
  check_that_the_volume_may_be_empty
  initialize
  if is_volume_root; then replace_entries "$data" mysql "$aside.new"; else mv -T "$data.new" "$data"; fi
elif [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ]; then
  replace_restored_data
fi
