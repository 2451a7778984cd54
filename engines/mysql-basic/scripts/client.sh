# shellcheck shell=sh
# Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
. ../../postgres/scripts/setting.sh

# Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
# only the application's user is left.
find_login() {
  find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
  user=$value
  if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
    export MYSQL_PWD="$value"
  elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
    user=$value
    if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
  fi
}

# Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
find_socket() {
  socket=''
  [ -r /proc/net/unix ] || return 0
  # The flags 00010000 mark a listener. Abstract sockets begin with @.
  socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
}

if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
find_login

fail() { echo "$1" >&2; exit 1; }

client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

# sql STATEMENTS [OPTION...] asks the server of this pod.
sql() {
  [ -n "${socket:-}" ] || find_socket
  statements=$1
  shift
  client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
}

# remote HOST [OPTION...] calls another server. Its certificate seldom has the name by which a pod reaches it.
remote() {
  host=$1
  shift
  if [ "$program" = mariadb ]; then set -- --skip-ssl-verify-server-cert "$@"; fi
  client --host="$host" --protocol=tcp "$@"
}

is_refusal() {
  case $1 in *'ERROR 1045'* | *'ERROR 1698'* | *'ERROR 1130'* | *'ERROR 1227'*) return 0;; esac
  return 1
}

# Warnings of the client come before its answer or its error.
last_line() { printf '%s\n' "$1" | tail -n 1; }

# shellcheck disable=SC2034 # Not every script uses it.
LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."
