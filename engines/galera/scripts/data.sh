# shellcheck shell=sh
# What the data folder holds.
data=${DATA_FOLDER:=/var/lib/mysql/data}
data=${data%/}

# Prints one of these words:
#   database   the system tables are there,
#   transfer   a state transfer is due or was interrupted,
#   nothing    the folder is empty or missing,
#   other      it has other files, which a state transfer would delete.
contents() {
  if [ -e "$data/sst_in_progress" ]; then
    echo transfer
  elif [ -d "$data/mysql" ]; then
    echo database
  elif [ -e "$data/grastate.dat" ] || [ -e "$data/galera.cache" ] || [ -e "$data/guardian-awaits-transfer" ]; then
    echo transfer
  elif [ ! -e "$data" ] || { files=$(ls -A "$data") && [ -z "$files" ]; }; then
    echo nothing
  else
    echo other
  fi
}

# Fails if a database was to be expected, or if the folder seems to be the wrong one.
check_missing_database() {
  [ ! -e "${data%/*}/ibdata1" ] || fail "There is no database in $data, but one in ${data%/*}. Set with.dataFolder and the server's datadir to that folder."
  [ "$(contents)" != other ] ||
    fail "$data has files, but no system tables. Check with.dataFolder. To copy another member instead, delete the PVC of $GUARDIAN_POD and the pod."
  case $GUARDIAN_DATA in member | copy)
    fail "$GUARDIAN_POD has the volume of a member, or a copy of one, but $data is empty or missing. Check with.dataFolder and the mount of the volume." \
      "If the data is lost, delete the PVC and the pod, and the new pod copies another member.";;
  esac
}

# Turns the series in a text into a number, such as 1011 for 10.11.6.
series() {
  sed -n 's/^\(.* Ver \)\{0,1\}\([0-9]*\)\.\([0-9]*\)\..*/\2 \3/p' | { read -r major minor || true; echo $((${major:-0} * 100 + ${minor:-0})); }
}

# MariaDB does not always refuse the data of a newer series, and may damage it. Not every data folder has a file with its version.
check_version() {
  for file in "$data/mariadb_upgrade_info" "$data/mysql_upgrade_info"; do
    [ -s "$file" ] || continue
    program=$(mariadbd --version)
    [ "$(series < "$file")" -le "$(echo "$program" | series)" ] ||
      fail "$data is from $(cat "$file"), and the image has an older series: $program. Go back to the newer image."
  done
}
