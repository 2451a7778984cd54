# shellcheck shell=sh disable=SC2016,SC2034,SC2119,SC2120,SC2154 # The files of a backup task share their variables.
# Connects the backup tasks to the server, and tells which of its objects are the user's and whether the login can see them all.

# The server's defaults must not change the result of a query. Each product skips the comments that are meant for the other one.
SESSION="set sql_mode = '', sql_quote_show_create = 1, autocommit = 1, sql_safe_updates = 0, sql_select_limit = 18446744073709551615,
  group_concat_max_len = 1073741824, wait_timeout = 86400 /*M!100101 , max_statement_time = 0 */ /*!50708 , max_execution_time = 0 */
  /*!80003 , information_schema_stats_expiry = 0 */"

lines() { printf '%s\n' "$@"; }

# on_socket PROGRAM [OPTION...] runs a client against the server of this pod. `launcher` can be `exec`.
launcher=''
on_socket() {
  client_program=$1
  shift
  if [ "$program" = mariadb ]; then set -- --skip-ssl-verify-server-cert "$@"; fi
  $launcher "$client_program" --user="$user" --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --default-character-set=utf8mb4 \
    --max-allowed-packet=1G "$@"
}

# Without --binary-mode, the client removes carriage returns from stored programs, and runs commands of its own.
run_input() { on_socket "$program" --batch --raw --skip-column-names --comments --binary-mode --skip-reconnect --init-command="$SESSION" "$@"; }
query() { lines "$1" | run_input; }

# ask HOST QUERY [OPTION...] asks another member. That fails if it admits the login only on its socket.
ask() {
  asked_host=$1 asked_query=$2
  shift 2
  remote "$asked_host" --raw --default-character-set=utf8mb4 --init-command="$SESSION" --execute="$asked_query" "$@" < /dev/null 2> /dev/null
}

# run_generated QUERY runs the statements that the query returns.
run_generated() { generated=$(query "$1") && query "$generated"; }

# These print SQL expressions: the value of a column as a quoted name or on a single line, and a text of the shell as bytes.
identifier() { echo "concat('\`', replace($1, '\`', '\`\`'), '\`')"; }
one_line() { lines "replace(replace(replace(convert($1 using utf8mb4), '\\t', ' '), '\\n', ' '), '\\r', ' ')"; }
bytes() { echo "x'$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n')'"; }

# is_users COLUMN prints the condition for a database of the user. Names are compared as bytes, because `SYS` is not `sys`.
# MariaDB gives the prefix #mysql50# to other folders in its data directory, such as lost+found.
is_users() {
  echo "cast($1 as binary) not in ('mysql', 'sys', 'information_schema', 'performance_schema', 'stateful_guardian') and $1 not like '#mysql50#%'"
}

TABLE="$(identifier table_schema), '.', $(identifier table_name)"
DATABASES="from information_schema.schemata where $(is_users schema_name)"
RELATIONS="from information_schema.tables where $(is_users table_schema)"
IS_TABLE="table_type in ('BASE TABLE', 'SYSTEM VERSIONED')"
TABLES="$RELATIONS and $IS_TABLE"

# Sets the condition `is_invalid_view`. Such a view has an error in place of its comment, or no columns, depending on the server.
find_invalid_views() {
  names=$(run_generated "select concat('select ', quote(concat(',0x', hex(concat($TABLE)))), ' from dual where ', table_comment <> 'VIEW',
    ' or not exists (select 1 from information_schema.columns where table_schema = ', quote(table_schema), ' and table_name = ', quote(table_name), ');')
    $RELATIONS and table_type = 'VIEW'")
  is_invalid_view="(cast(concat($TABLE) as binary) in (0x00 $(lines "$names" | tr -d '\n')))"
}

connect() {
  find_socket
  # Without a password for root, MariaDB knows the container's user by its socket.
  if ! query 'select 1' > /dev/null 2>&1 && ! choose_login query && (user=$(id -un) && query 'select 1') > /dev/null 2>&1; then user=$(id -un); fi
  version=$(query 'select version()') || fail "The server in $GUARDIAN_POD cannot be asked. If it refuses the user $user: $LOGIN_ADVICE"
  is_mariadb=false is_mysql_8=false kind=mysql
  case $version in *MariaDB*) is_mariadb=true kind=mariadb;; 5.*) ;; *) is_mysql_8=true;; esac
  own_grants=$(query 'show grants')
  sees_everything=false
  if lines "$own_grants" | grep -qE '^GRANT (ALL PRIVILEGES|SELECT, .*SHOW VIEW, .*EVENT, TRIGGER.*) ON \*\.\* ' &&
    ! lines "$own_grants" | grep -qE '^REVOKE .*(SELECT|SHOW VIEW|EVENT|TRIGGER).* ON '; then
    sees_everything=true
  fi
}

# Prints the databases that the login sees, but in which the catalogue may hide tables, views, triggers or events from it.
print_restricted_databases() {
  login="concat('''', replace(current_user(), '@', '''@'''), '''')"
  query "select $(one_line schema_name) $DATABASES and ${1:-true} and 4 > (select count(distinct privilege_type) from (
      select grantee, table_schema, privilege_type from information_schema.schema_privileges
      union all select grantee, '%', privilege_type from information_schema.user_privileges) p
    where grantee = $login and cast(schema_name as binary) like cast(p.table_schema as binary)
      and privilege_type in ('SELECT', 'SHOW VIEW', 'EVENT', 'TRIGGER'))"
  lines "$own_grants" | sed -n 's/^REVOKE .* ON `\(.*\)`\.\* FROM .*/\1/p'
}

# Prints the databases that the login does not see, by their folders. It fails if the data directory cannot be read.
# The name of a folder has @ and a code for each special character, so those folders are only counted.
print_hidden_databases() {
  directory=$(query 'select @@datadir') && [ -r "$directory" ] && [ -d "$directory/mysql" ] || return 1
  visible=$(query "select $(one_line schema_name) $DATABASES") || return 1
  spare=$(lines "$visible" | grep -c '[^A-Za-z0-9_]') || true
  for folder in "$directory"/*/; do
    folder=${folder%/}
    folder=${folder##*/}
    case $folder in
      mysql | sys | performance_schema | stateful_guardian | *[!A-Za-z0-9_@]*) ;;
      *@*) [ $((spare -= 1)) -ge 0 ] || echo "$folder";;
      *) lines "$visible" | grep -qxF "$folder" || echo "$folder";;
    esac
  done
}

# Joins the lines of its input with commas.
join_lines() { awk 'NF { printf "%s%s", separator, $0; separator = ", " }'; }

# This table exists from the first change that `load` makes until it has succeeded. Unlike the file INCOMPLETE, it reaches the other members
# and outlasts the pod. It has a row for the database that is being loaded, or one with an empty name for the whole server.
LOADS=stateful_guardian.unfinished_loads

require_finished_load() {
  unfinished=$(query "select 1 from information_schema.tables where table_schema = '${LOADS%.*}' and table_name = '${LOADS#*.}'")
  [ -z "$unfinished" ] || fail "The database is incomplete, because the task load has failed or is still running. The table $LOADS records that."
}

# Whether MariaDB can tell the GTIDs of its position. It cannot if its current binary log has an event above max_allowed_packet, and then
# mariadb-dump crashes with --master-data.
finds_gtids_in_log() {
  [ 1 = "$(query "select binlog_gtid_pos(log.variable_value, place.variable_value) is not null
    from information_schema.session_status log, information_schema.session_status place
    where log.variable_name = 'BINLOG_SNAPSHOT_FILE' and place.variable_name = 'BINLOG_SNAPSHOT_POSITION'" 2> /dev/null)" ]
}
