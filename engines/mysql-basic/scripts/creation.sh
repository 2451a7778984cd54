# shellcheck shell=sh disable=SC2154 # The script that includes this file sets `folder`.
# The control file of the engine Aria, which has the system tables, begins with a UUID from the first start.
mariadb_token() {
  logs=$(ask_server "show global variables like 'aria_log_dir_path'" | cut -f2)
  (cd "$folder" && od -An -j4 -N16 -tx1 "${logs:-.}/aria_log_control") | tr -d ' \n'
}

# The initialisation fills the table server_cost. server_uuid is only for a login that may not read it, because start scripts and
# XtraBackup remove the file that has that UUID.
mysql_token() {
  if token=$(ask_server 'select min(unix_timestamp(last_update)) from mysql.server_cost' 2>&1); then
    last_line "$token"
  elif [ "$(error_code "$token")" = 1142 ]; then
    ask_server 'select @@server_uuid'
  fi
}
