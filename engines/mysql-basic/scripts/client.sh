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
given_password=${MYSQL_PWD:-}

# use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
# wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
use_login() {
  export MYSQL_PWD="$given_password"
  case $1 in
    likely) find_login;;
    none) user=root MYSQL_PWD='';;
    *) find_setting "$1" && user=root MYSQL_PWD=$value;;
  esac
}

# The login that has worked last, so that the server does not log a failed one at each check.
LOGIN_FILE=${GUARDIAN_DIR:-/guardian}/login
{ [ -r "$LOGIN_FILE" ] && read -r login < "$LOGIN_FILE" && use_login "$login"; } || use_login likely

is_wrong_login() {
  case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
  return 1
}

# choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
choose_login() {
  tried=''
  for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
    use_login $login || continue
    case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
    tried="$tried|$user|$MYSQL_PWD|"
    if login_error=$("$@" 'select 1' 2>&1); then
      echo $login 2> /dev/null > "$LOGIN_FILE" || true
      return 0
    fi
    is_wrong_login "$login_error" || break
  done
  use_login likely
  return 1
}

fail() { echo "$*" >&2; exit 1; }

# Since 11.4, MariaDB's client verifies the server, and so demands TLS even on the socket. The server may have none, and its certificate
# seldom has the name by which a pod reaches it.
client() {
  if [ "$program" = mariadb ]; then set -- --skip-ssl-verify-server-cert "$@"; fi
  "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"
}

# sql STATEMENTS [OPTION...] asks the server of this pod.
sql() {
  { sql_error=$(ask_server "$@" 2>&1 >&3) && return; } 3>&1
  if is_wrong_login "$sql_error" && choose_login ask_server; then ask_server "$@"; else echo "$sql_error" >&2; return 1; fi
}

ask_server() {
  [ -n "${socket:-}" ] || find_socket
  statements=$1
  shift
  client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
}

# remote HOST [OPTION...] calls another server.
remote() {
  host=$1
  shift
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
