#!/bin/sh
# The task inventory. For a migration, it also prints digests of the data.
set -eu
export LC_ALL=C
. ./client.sh

. ./replication.sh

. ../../shared/backup.sh

. ./catalogue.sh

. ./accounts.sh

. ./events.sh

. ./omissions.sh

. ./inventory.sh

. ./digests.sh

. ./session.sh

. ./creation.sh

# Prints where the server keeps its files, how it is shut down, and what names the creation of its data.
describe_files() {
  folder=$(query 'select @@datadir')
  folder=$(cd "$folder" && pwd -P)
  printf 'folder\t%s\n' "$folder"
  query "show global variables where variable_name in ('innodb_data_home_dir', 'innodb_log_group_home_dir', 'innodb_undo_directory',
    'aria_log_dir_path', 'log_bin_basename', 'relay_log_basename')" | awk -F '\t' -v data="$folder/" '
      $1 ~ /basename$/ { sub("/[^/]*$", "", $2) }
      $2 ~ "^/" && index($2 "/", data) != 1 && !seen[$2]++ { print "folder\t" $2 }'
  for entry in "$folder"/* "$folder"/*/* "$folder"/*/*/*; do
    case $entry in *.sql | *.gz | *.bz2 | *.xz | *.zst | *.tar | *.tgz | *.zip | *.dump | *.xbstream) ;; *) continue;; esac
    [ ! -s "$entry" ] || printf 'stray\t%s\n' "$(printf %s "$entry" | tr '\t\n' '  ')"
  done
  pid_file=$(query 'select @@pid_file')
  case $pid_file in /*) ;; *) pid_file=$folder/$pid_file;; esac
  printf 'process\tTERM\t%s\n' "$pid_file"
  if $is_mariadb; then token=$(mariadb_token); else token=$(mysql_token); fi
  printf 'creation\t%s\n' "${token#NULL}"
}

connect
inventory
[ "${GUARDIAN_PROPERTIES:-}" != true ] || describe_files
[ "${GUARDIAN_DIGESTS:-}" != true ] || list_digests
