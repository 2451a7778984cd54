# shellcheck shell=sh disable=SC2034,SC2154 # The files of a backup task share their variables.
# A global sql_select_limit cuts off each table that mysqldump reads, without an error. Not every mysqldump can change that in its session.

NO_LIMIT=18446744073709551615

# find_unlimited_option PROGRAM sets `unlimited` to the option that lifts such a limit, or to nothing if there is none.
find_unlimited_option() {
  unlimited=''
  select_limit=$(query 'select @@global.sql_select_limit') || return 1
  [ "$select_limit" != $NO_LIMIT ] || return 0
  if "$1" --help | grep -q -e '--init-command='; then
    unlimited="--init-command=$SESSION"
    return
  fi
  # The limit also applies to the lists of tables, columns, triggers and routines.
  has_room=$(query "select $select_limit > greatest((select count(*) $RELATIONS), (select count(*) from information_schema.triggers),
    (select count(*) from information_schema.routines where routine_schema <> 'sys'), (select count(*) from information_schema.events),
    (select coalesce(max(ordinal_position), 0) from information_schema.columns))") || return 1
  [ "$has_room" = 1 ] || fail "The server has a global sql_select_limit of $select_limit, which would cut off the dump. Run SET GLOBAL sql_select_limit = DEFAULT."
  unlimited="--where=1 limit $NO_LIMIT"
}
