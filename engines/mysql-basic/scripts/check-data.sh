#!/bin/sh
# Keeps MySQL or MariaDB from starting on data that it cannot open, or empty beside its old data. It changes nothing.
. ../../shared/old-data.sh

. ../../shared/half-swapped.sh

is_database() { [ -e "$1/ibdata1" ] && [ -d "$1/mysql" ]; }

# Reads a version such as 10.11.6-MariaDB, and prints its series as a number that can be compared: 1011.
series() { awk -F . '$1 ~ "^[0-9]+$" && $2 ~ "^[0-9]+$" { print $1 * 100 + $2; exit }'; }

# Prints the version that has last upgraded the data, as far as its files tell.
stored_version() {
  if [ -s "$folder/mysql_upgrade_history" ]; then
    tr , '\n' < "$folder/mysql_upgrade_history" | sed -n 's/.*"version" *: *"\([0-9.]*\).*/\1/p' | tail -n 1
  else
    cat "$folder/mariadb_upgrade_info" "$folder/mysql_upgrade_info" 2> /dev/null | tr '\0' '\n' | head -n 1
  fi
}

check_version() {
  own=$(echo "$version" | series) stored=$(stored_version)
  [ -n "$own" ] || return 0
  # MySQL 8 and later keep their dictionary in mysql.ibd, and only MariaDB has the engine Aria.
  if [ -e "$folder/mysql.ibd" ]; then
    # shellcheck disable=SC2015 # It stops if either test fails.
    [ "$kind" = MySQL ] && [ "$own" -ge 800 ] || stop "$kind $version cannot open the data of MySQL 8 or later in $folder."
  elif [ -e "$folder/aria_log_control" ]; then
    [ "$kind" = MariaDB ] || stop "MySQL $version cannot open the data of MariaDB in $folder."
  elif [ "$kind" = MySQL ] && [ "$own" -gt 800 ] && [ -e "$folder/mysql/user.frm" ]; then
    stop "MySQL $version cannot open the data of MySQL 5 in $folder, which needs MySQL 8.0 first."
  fi
  written=$(echo "$stored" | series)
  [ "${written:-0}" -le "$own" ] || stop "$kind $version cannot open the data that version $stored has written in $folder."
}

if command -v mariadbd > /dev/null; then server=mariadbd; else server=mysqld; fi
about=$("$server" --version 2> /dev/null)
version=${about##* Ver }
version=${version%%[!0-9.]*}
[ -n "$version" ] || echo "Warning: The version of the data was not checked, because neither mariadbd nor mysqld tells its own." >&2
case $about in *MariaDB*) kind=MariaDB;; *) kind=MySQL;; esac

folder=${GUARDIAN_FOLDER:-${MARIADB_DATA_DIR:-${MYSQL_DATA_DIR:-${MYSQLDATA:-}}}}
for volume in /bitnami/mysql /bitnami/mariadb; do
  if [ -z "$folder" ] && [ -d "$volume" ]; then folder=$volume/data; fi
done
# No utility may run before the next check, because a missing one would end the script with a warning.
[ -n "$folder" ] || for option in $("$server" --print-defaults 2> /dev/null); do
  case $option in --datadir=*) folder=${option#*=};; esac
done
folder=${folder:-/var/lib/mysql} folder=${folder%/}
refuse_half_swapped "$folder"

if is_database "$folder"; then
  check_version
elif [ ! -d "$folder/mysql" ] && would_start_beside_old_data "$folder"; then
  stop_for_old_data "$kind" "$folder"
else
  end_if_empty
fi
exit 0
