#!/bin/bash
# Creates the database in the first pod of a new cluster. Galera copies it to the others when they start.
. ./client.sh
set -o pipefail

. ./data.sh

. ../../mysql/scripts/init-files.sh

# Prints a variable of the official image, which begins with MARIADB_ or MYSQL_, and may name a file with the suffix _FILE.
setting() {
  local name file
  for name in "MARIADB_$1" "MYSQL_$1"; do
    file=${name}_FILE
    if [ -n "${!name:-}" ]; then printf %s "${!name}"; return; fi
    if [ -n "${!file:-}" ]; then cat "${!file}"; return; fi
  done
}

# Prints a text as a string of SQL.
quoted() {
  local text=$1 backslash=\\ quote=\'
  text=${text//"$backslash"/"$backslash$backslash"}
  printf "'%s'" "${text//"$quote"/"$backslash$quote"}"
}

docker_process_sql() {
  mariadb --database="$database" --comments --skip-ssl-verify-server-cert "$@"
}

# with_password WHAT STATEMENTS keeps the statements out of the log, because the client prints one that fails.
with_password() {
  local output
  output=$(printf '%s\n' "set sql_mode = ''; $2" | mariadb 2>&1) ||
    fail "MariaDB refused to create $1: $(printf '%s\n' "$output" | grep -o '^ERROR [0-9]*')."
}

# The user app is for the policy, too: it tells whether the cluster answers.
create_accounts() {
  local user password name=\`${database//\`/\`\`}\`
  with_password "the user app" "create database app; create user app identified by $(quoted "$MYSQL_PWD"); grant all on app.* to app"
  sql "create database if not exists $name"
  user=$(setting USER)
  password=$(setting PASSWORD)
  if [ -n "$user" ]; then
    [ -n "$password" ] || [ "$user" = app ] || fail "The user $user has no password. Set MARIADB_PASSWORD or MARIADB_PASSWORD_FILE in the container."
    with_password "the user $user" "create user if not exists $(quoted "$user") identified by $(quoted "$password"); grant all on $name.* to $(quoted "$user")"
  fi
  password=$(setting ROOT_PASSWORD)
  if [ -n "$password" ]; then
    user=root@$(quoted "${MARIADB_ROOT_HOST:-${MYSQL_ROOT_HOST:-%}}")
    with_password "the password of root" "alter user root@localhost identified via mysql_native_password using password($(quoted "$password")) or unix_socket;
      create user if not exists $user identified by $(quoted "$password"); grant all on *.* to $user with grant option"
  fi
}

# This server has neither a network nor Galera.
start_temporary_server() {
  mariadbd --datadir="$data.new" --user="$account" --skip-networking --wsrep-on=OFF --wsrep-provider=none --skip-log-bin --default-time-zone=SYSTEM &
  server=$!
  trap 'kill "$server" 2> /dev/null' EXIT
  until sql 'select 1' > /dev/null 2>&1; do
    kill -0 "$server" 2> /dev/null || fail "The server that prepares $data.new has ended. Its messages are above."
    sleep 1
  done
}

stop_temporary_server() {
  trap - EXIT
  kill "$server"
  wait "$server"
}

# Prepares the database beside the data folder, so that an interruption leaves no incomplete one in its place.
create_database() {
  local file socket_user=$account
  # The account root is created in any case.
  [ "$account" != root ] || socket_user=mysql
  [ -n "${MYSQL_PWD:-}" ] || fail "The password of the user app is unknown. Set MYSQL_PWD in the container."
  database=$(setting DATABASE)
  database=${database:-app}
  rm -rf "$data.new"
  mkdir "$data.new" || fail "The folder $data.new cannot be created. with.dataFolder must be a folder within a volume that this user can write, and not its mount point."
  mariadb-install-db --datadir="$data.new" --auth-root-socket-user="$socket_user" --skip-test-db
  start_temporary_server
  create_accounts
  [ -n "$(setting INITDB_SKIP_TZINFO)" ] || load_time_zones mariadb-tzinfo-to-sql
  for file in /docker-entrypoint-initdb.d/*; do
    [ -e "$file" ] || continue
    echo "Running $file."
    run_init_file "$file"
  done
  stop_temporary_server
  mv -T "$data.new" "$data"
}

# Without a cluster to copy from, the server would only fail, and its volume would count as a member's.
wait_for_the_cluster() {
  local error service=${CLIENT_SERVICE:=galera-client}
  until error=$(mariadb --host="$service" --user=app --skip-ssl-verify-server-cert --connect-timeout=3 --execute='select 1' 2>&1); do
    case $error in *'Access denied'*) fail "The cluster refuses the user app. MYSQL_PWD must match its password in the database. $error";; esac
    if [ -n "$GUARDIAN_READY_PEERS" ] && ((SECONDS > 60)); then
      fail "Other pods are ready, but the Service $service cannot be reached. Check its selector, and that init containers have a network. $error"
    fi
    ((SECONDS < 300)) || fail "$GUARDIAN_POD has no data, and no member answers at the Service $service. Run guardian status to see what they wait for. $error"
    sleep 1
  done
}

is_founder() {
  [ "$GUARDIAN_CLUSTER" = new ] && [ "$GUARDIAN_ORDINAL" = "${GUARDIAN_FIRST_ORDINAL:-0}" ]
}

account=$(id -un 2> /dev/null) ||
  fail "The user id $UID has no name in this image, but hooks, probes and state transfers log in by that name. Run the pod as the user mysql, which is 999 in the official image."

case $(contents) in
  database) check_version;;
  transfer) ! is_founder || fail "$data has an incomplete state transfer, and no member has data. To create a new cluster, delete the PVC of $GUARDIAN_POD and the pod.";;
  *)
    check_missing_database
    if is_founder; then
      create_database
    else
      wait_for_the_cluster
      mkdir -p "$data"
      touch "$data/guardian-awaits-transfer"
    fi;;
esac

# With this file, the command of the StatefulSet starts a new cluster.
if is_founder; then touch /run/mysqld/first; fi
