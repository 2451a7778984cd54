# shellcheck shell=sh disable=SC2016,SC2034,SC2154 # The files of a backup task share their variables, and awk has its own.
# Prints the accounts and their privileges as SQL. An account that exists where the SQL is loaded keeps its password.

# The installation creates the accounts that are left out here. A further account of root could take precedence over the new one.
IS_CARRIED="user <> 'root' and user not in ('mariadb.sys', 'mysql.sys', 'mysql.session', 'mysql.infoschema')
  and not (user in ('mysql', 'healthcheck') and host in ('localhost', '127.0.0.1', '::1'))"
ACCOUNTS="from mysql.user where $IS_CARRIED"
ACCOUNT="concat(quote(user), '@', quote(host))"

# Functions of awk that take statements of SHOW GRANTS apart.
GRANT_FUNCTIONS='
# Returns the position of the word outside of quoted names, or 0.
function find(text, word,    i, is_quoted) {
  for (i = 1; i <= length(text); i++) {
    if (substr(text, i, 1) == "`") is_quoted = !is_quoted
    else if (!is_quoted && substr(text, i, length(word)) == word) return i
  }
  return 0
}
# Returns one statement for each column and for each dynamic privilege, so that one that no longer exists does not take the others with it.
function split_grant(statement,    on, list, target, result, i, privilege, columns) {
  on = find(statement, " ON ")
  if (!on || statement !~ /^GRANT /) return statement "\n"
  list = substr(statement, 7, on - 7) ","
  target = substr(statement, on) "\n"
  if (list !~ /\(|,[A-Z]/) return statement "\n"
  while (match(list, /^[^,(]+/)) {
    privilege = substr(list, 1, RLENGTH)
    list = substr(list, RLENGTH + 1)
    if (list ~ /^\(/) {
      i = find(list, ")")
      columns = substr(list, 2, i - 2) ", "
      list = substr(list, i + 1)
      for (; (i = find(columns, ", ")); columns = substr(columns, i + 2)) result = result "GRANT " privilege "(" substr(columns, 1, i - 1) ")" target
    } else result = result "GRANT " privilege target
    sub(/^, ?/, "", list)
  }
  return result
}'

# for_object_grants EXPRESSION TEST prints the expression for each grant on a table, column or routine whose object `exists`, or `not exists`.
# The server keeps the privileges on an object that was dropped, but refuses to grant them again.
# Each object is looked up by its name, because MariaDB would open every table for a join.
for_object_grants() {
  in_table="' where table_schema = ', quote(db), ' and table_name = ', quote(table_name)"
  on_table="' ON ', $(identifier db), '.', $(identifier table_name)"
  run_generated "select concat('select ', quote($1), ' from dual where $2 (select 1 from information_schema.', place, ');') from (
    select user, host, db, convert(concat($on_table) using utf8mb4) object,
      convert(concat('tables', $in_table, $(bytes " and not $is_invalid_view")) using utf8mb4) place from mysql.tables_priv where table_priv <> ''
    union all select user, host, db, convert(concat(' (', $(identifier column_name), ')', $on_table) using utf8mb4),
      convert(concat('columns', $in_table, ' and column_name = ', quote(column_name)) using utf8mb4) from mysql.columns_priv
    union all select user, host, db, convert(concat(' ON ', routine_type, ' ', $(identifier db), '.', $(identifier routine_name)) using utf8mb4),
      convert(concat('routines where routine_schema = ', quote(db), ' and routine_name = ', quote(routine_name),
        ' and routine_type = ', quote(routine_type)) using utf8mb4) from mysql.procs_priv
    ) grants where $IS_CARRIED"
}

# In MariaDB, mysql.user is a view whose collation may differ from the client's, so is_role is compared as bytes.
print_accounts() {
  if $is_mariadb; then
    query "select concat('CREATE ROLE IF NOT EXISTS ', quote(user), ';') $ACCOUNTS and is_role = binary 'Y' and user <> 'PUBLIC'"
    created=$(run_generated "select concat('show create user ', $ACCOUNT, ';') $ACCOUNTS and is_role = binary 'N'")
  else
    # Roles are locked accounts, and have to exist before the users that have them by default.
    created=$(run_generated "select '/*!80017 set print_identified_with_as_hex = on */;';
      select concat('show create user ', $ACCOUNT, ';') $ACCOUNTS order by account_locked = 'N'")
  fi
  lines "$created" | sed 's/^CREATE USER /&IF NOT EXISTS /; s/..*/&;/'
}

# MariaDB knows privileges on packages only in Oracle mode.
with_oracle_mode() { sed 's|^GRANT .* ON PACKAGE .*|SET sql_mode = ORACLE; & SET sql_mode = NO_AUTO_CREATE_USER;|'; }

# warn_lines START LINES END warns once for each line.
warn_lines() { [ -z "$2" ] || lines "$2" | while IFS='' read -r line; do warn "$1$line$3"; done; }

# Sets `grants`.
find_grants() {
  grantee=$ACCOUNT
  if $is_mariadb; then grantee="if(is_role = binary 'Y', quote(user), $ACCOUNT)"; fi
  grants=$(run_generated "select concat('show grants for ', $grantee, ';') $ACCOUNTS")
  stale=$(for_object_grants "concat(object, ' TO ')" 'not exists')
  # MariaDB repeats the password in the first grant of each account.
  grants=$(lines "$grants" | sed -nE 's/ IDENTIFIED (BY|VIA) .* WITH GRANT OPTION.*/ WITH GRANT OPTION/; s/ IDENTIFIED (BY|VIA) .*//; s/.+/&;/p' |
    awk "$GRANT_FUNCTIONS"'{ printf "%s", split_grant($0) }')
  grants=$(lines "$stale" -- "$grants" | awk '
    !is_grant { if ($0 == "--") is_grant = 1; else if (NF) stale[$0]; next }
    { for (object in stale) if (index($0, object)) next; print }')
  warn_lines 'The dump lacks the privileges' "$(lines "$stale" | sort -u | sed 's/ TO $//')" ', because that object no longer exists or is invalid.'
}
