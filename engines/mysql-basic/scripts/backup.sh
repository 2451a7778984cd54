#!/bin/sh
# The tasks dump, load and verify, for MySQL and MariaDB, also with group replication or Galera. A dump is the SQL of mysqldump for the
# user's databases, together with the accounts, so the usual client can load it, too.
set -eu
. ./client.sh

. ./replication.sh

. ./accounts.sh

. ../../shared/backup.sh

SYSTEM_SCHEMAS="('mysql', 'sys', 'information_schema', 'performance_schema', 'stateful_guardian', '#mysql50#lost+found')"
TABLES="from information_schema.tables where table_type in ('BASE TABLE', 'SYSTEM VERSIONED') and table_schema not in $SYSTEM_SCHEMAS"

# on_socket PROGRAM [OPTION...] runs a client against the server of this pod.
on_socket() {
  client_program=$1
  shift
  "$client_program" --user="$user" --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --default-character-set=utf8mb4 \
    --max-allowed-packet=1G "$@"
}

run_input() { on_socket "$program" --batch --raw --skip-column-names --comments; }
query() { printf '%s\n' "$1" | run_input; }

# run_generated QUERY runs the statements that the query returns.
run_generated() { generated=$(query "$1") && query "$generated"; }

# identifier COLUMN prints an SQL expression for the value of the column as a quoted name.
identifier() { echo "concat('\`', replace($1, '\`', '\`\`'), '\`')"; }
TABLE="$(identifier table_schema), '.', $(identifier table_name)"

connect() {
  find_socket
  # Without a password for root, MariaDB knows the container's user by its socket.
  if ! query 'select 1' > /dev/null 2>&1 && (user=$(id -un) && query 'select 1') > /dev/null 2>&1; then user=$(id -un); fi
  version=$(query 'select version()') || fail "The server in $GUARDIAN_POD cannot be asked. If it refuses the user $user: $LOGIN_ADVICE"
  case $version in *MariaDB*) is_mariadb=true kind=mariadb;; *) is_mariadb=false kind=mysql;; esac
}

require_current_data() {
  read_replica_status
  if [ -n "$status" ]; then
    is_replicating || decline "its replication has stopped"
    [ "$(field Seconds_Behind_Source)" -le 300 ] || decline "it is more than 5 minutes behind its source"
  fi
  if query "show global variables like 'wsrep_on'" | grep -q 'ON$'; then
    query "show global status like 'wsrep_local_state_comment'" | grep -q 'Synced$' || decline "it is not synced with its cluster"
  fi
  if [ -n "$(query "show global variables like 'group_replication_group_name'" | cut -f 2)" ]; then
    state=$(query 'select member_state from performance_schema.replication_group_members where member_id = @@server_uuid')
    [ "$state" = ONLINE ] || decline "it is not an online member of its group"
  fi
}

print_databases() {
  databases=$(query "select schema_name from information_schema.schemata where schema_name not in $SYSTEM_SCHEMAS")
  [ -n "$databases" ] || return 0
  if command -v mariadb-dump > /dev/null; then set -- mariadb-dump; else set -- mysqldump; fi
  # The restored server has a history of its own, which its replicas follow.
  $is_mariadb || set -- "$@" --set-gtid-purged=OFF
  set -- "$@" --single-transaction --quick --routines --events --hex-blob --no-tablespaces --skip-add-locks --add-drop-database --databases --
  printf '%s\n' "$databases" | {
    while IFS='' read -r database; do set -- "$@" "$database"; done
    on_socket "$@"
  }
}

dump() {
  require_current_data
  unsafe=$(query "select concat($TABLE) $TABLES and engine in ('MyISAM', 'Aria', 'MEMORY') limit 1")
  [ -z "$unsafe" ] || echo "Tables without transactions, such as $unsafe, are not dumped as of the same moment as the others." >&2
  echo "$HEADER $kind"
  if answer=$(query "select count(*) $ACCOUNTS" 2>&1); then
    print_accounts
    print_databases
    print_grants
  else
    case $answer in *'ERROR 1142'* | *'ERROR 1044'*) ;; *) fail "$answer";; esac
    echo "The dump has only the databases of the user $user, and no accounts. $LOGIN_ADVICE" >&2
    print_databases
  fi
  echo "select '$END_MARK';"
}

load() {
  read_replica_status
  if [ -n "$status" ] || is_read_only; then fail "$GUARDIAN_POD is a replica, or read-only. Load the dump in the primary."; fi
  used=$(run_generated "select concat('select ', quote(concat($TABLE)), ' from ', $TABLE, ' limit 1;') $TABLES")
  [ -z "$used" ] || refuse_data "table $(last_line "$used")"
  read_header "$kind"
  begin_load
  # The client quotes a statement that fails, which may have rows or the hash of a password.
  last=$(run_input 2>&1 | grep -E "^(ERROR [0-9]|$END_MARK)" | sed "s/ near '.*//" | tail -n 1)
  [ "$last" = "$END_MARK" ] || fail_load "${last:-it is truncated}"
}

verify() {
  checks=$(run_generated "select concat('check table ', $TABLE, ';') $TABLES")
  damage=$(printf '%s\n' "$checks" | awk -F '\t' 'tolower($3) == "error" { print $1 ": " $4; exit }')
  [ -z "$damage" ] || fail "The database is damaged: $damage"
  counts=$(run_generated "select concat('select count(*) from ', $TABLE, ';') $TABLES")
  rows=$(echo "$counts" | awk '{ sum += $1 } END { printf "%.0f", sum }')
  report_content "$rows" "$rows rows in $(echo "$counts" | grep -c .) tables"
}

connect
run_task
