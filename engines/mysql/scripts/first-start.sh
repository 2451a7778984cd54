# shellcheck shell=bash
# shellcheck disable=SC2154 # group.sh sets datadir.
# What the entry point of the official image does at the first start. Here it runs in the primary of the new group, so every member gets the result.
. ./init-files.sh

docker_process_sql() {
  client 127.0.0.1 --database="$database" --comments "$@"
}

# With a first transaction, the members can also tell a new volume from one of the group.
create_database_and_user() {
  local user password name=\`${database//\`/\`\`}\`
  user=$(setting MYSQL_USER)
  password=${MYSQL_PASSWORD:-$(setting MYSQL_PASSWORD)}
  sql "create database if not exists $name"
  [ -n "$user" ] || return 0
  [ -n "$password" ] || fail "The user $user of MYSQL_USER has no password. Set MYSQL_PASSWORD or MYSQL_PASSWORD_FILE in the container."
  sql "set sql_mode = ''; create user if not exists $(quoted "$user") identified by $(quoted "$password"); grant all on $name.* to $(quoted "$user")"
}

# once NAME COMMAND... skips a step that an earlier attempt has completed, because init scripts can seldom run twice.
once() {
  if grep -qxF "$1" "$datadir/guardian-first-start"; then return; fi
  echo "Running $1. If it fails, the next attempt runs it again from its beginning."
  "${@:2}"
  echo "$1" >> "$datadir/guardian-first-start"
}

# The file guardian-first-start exists from the moment when bootstrap finds an empty database until all steps have succeeded.
complete_first_start() {
  local file
  database=$(setting MYSQL_DATABASE)
  database=${database:-app}
  create_database_and_user
  [ -e "$datadir/guardian-first-start" ] || return 0
  [ -n "${MYSQL_INITDB_SKIP_TZINFO:-}" ] || once "the import of time zones" load_time_zones mysql_tzinfo_to_sql
  for file in /docker-entrypoint-initdb.d/*; do
    [ ! -e "$file" ] || once "$file" run_init_file "$file"
  done
  rm "$datadir/guardian-first-start"
}
