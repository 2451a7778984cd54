# shellcheck shell=sh disable=SC2154 # describe_server sets the variables.
# What an upgrade has left undone, and what the next one would meet.

# The file names the version that has created or last upgraded the system tables. Old versions did not write it at the creation.
report_upgrade() {
  [ "$product" = MariaDB ] || return 0
  upgraded=$({ cat "$folder/mariadb_upgrade_info" || cat "$folder/mysql_upgrade_info"; } 2> /dev/null | tr -d '\0')
  upgraded_series=$(echo "$upgraded" | series_of)
  if [ "${upgraded_series:-$series}" -lt "$series" ]; then
    echo "warning: MariaDB $version runs on the system tables of ${upgraded%%[!0-9.]*}, because mariadb-upgrade was skipped. Make a backup," \
      "and run it. The official image does so at each start with MARIADB_AUTO_UPGRADE=1. [upgrade-skipped]"
  fi
}

# options_in FILE DEPTH prints the names of the server's options in a file, and in those that it includes. A file of the image does not
# count, because the next image has its own.
options_in() {
  [ -f "$1" ] && [ -r "$1" ] && [ "$2" -lt 4 ] || return 0
  find_mount "$1"
  is_own=true is_for_server=false
  if is_container_storage; then is_own=false; fi
  while read -r word rest || [ -n "$word" ]; do
    case $word in
      '!include') (options_in "$rest" $(($2 + 1)));;
      '!includedir') for file in "$rest"/*.cnf; do (options_in "$file" $(($2 + 1))); done;;
      '[mysqld]'* | '[server]'*) is_for_server=true;;
      '['*) is_for_server=false;;
      [A-Za-z]*) if $is_own && $is_for_server; then printf ' %s' "${word%%[!A-Za-z0-9_.-]*}"; fi;;
    esac
  done < "$1"
}

# Prints the names of the options in MySQL's configuration files, so that the webhook can refuse a release that has removed one.
report_options() {
  [ "$product" = MySQL ] || return 0
  named=$(cat /proc/[0-9]*/cmdline 2> /dev/null | tr '\0' '\n' | sed -n 's/^--defaults-\(extra-\)\{0,1\}file=//p')
  options=$(printf '%s\n' /etc/my.cnf /etc/mysql/my.cnf "$named" | while IFS='' read -r file; do options_in "$file" 0; done)
  [ -z "$options" ] || echo "options:$options"
}
