# shellcheck shell=sh disable=SC2034,SC2154 # It shares variables with client.sh and the including script.
# The session of a monitor of MySQL or MariaDB. It is never idle in a transaction, so it holds no metadata lock.
. ../../shared/monitor.sh

. ../../shared/disk.sh

# query STATEMENTS sets `result` to one line `NAME: VALUE` for each column of each row.
query() {
  printf '%s; select 1 as end_of_result;\n' "$1" >&7
  result=$NEWLINE
  while read -r _line <&8; do
    case $_line in 'end_of_result: 1') return 0;; '***'*) ;; *) result=$result$_line$NEWLINE;; esac
  done
  exit 0
}

# column PATTERN sets `value` to that of the first such column in `result`.
# shellcheck disable=SC2295 # It is a pattern.
column() {
  case $result in *"$NEWLINE"$1:*) value=${result#*"$NEWLINE"$1:} value=${value%%"$NEWLINE"*} value=${value# };; *) return 1;; esac
}

connect() {
  export LC_ALL=C
  find_socket
  start_client client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --column-names --vertical --unbuffered --skip-reconnect --skip-force
  query 'set autocommit = 1, lock_wait_timeout = 3; select @@skip_networking as is_temporary, @@datadir as folder'
  column is_temporary && [ "$value" = 0 ] && column folder || exit 0
  folder=$value
  # An error would end this session, so another one finds out whether the user may keep it out of the general log.
  if client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} -e 'set sql_log_off = 1' > /dev/null 2>&1 < /dev/null; then
    query 'set sql_log_off = 1'
  fi
  query 'show create user current_user()'
  first_login=$result
  has_free_connections || exit 0
}

# Sets `connections` and `most_connections`.
has_free_connections() {
  query "show global status like 'Threads_connected'; select @@max_connections as most"
  column Value && connections=$value && column most && most_connections=$value && [ "$connections" -lt "$most_connections" ]
}

# Sets `fill` to a number that changes with each 2 % of a volume that is more than half full. It fails if connections run out.
read_fill() {
  [ $((connections * 10)) -lt $((most_connections * 9)) ] && measure_volume "$folder" || return 1
  fill=$((free_mib * 2 >= volume_mib ? 25 : free_mib * 50 / volume_mib))
}

# An open session must not hide that a new one would be refused.
watch() {
  [ -n "$check" ] && is_due session 4 || return 0
  query 'show create user current_user()'
  [ "$result" = "$first_login" ] && has_free_connections || return 1
  ! is_due login 120 || ask_server 'select 1' > /dev/null
}
