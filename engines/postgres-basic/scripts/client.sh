# shellcheck shell=sh
# Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
. ../../postgres/scripts/setting.sh

. ../../postgres/scripts/server.sh

. ../../postgres/scripts/psql.sh

# Sets `user` and `password` to the superuser of Patroni or the image. Some images name it apart from the application's user.
find_superuser() {
  user=postgres
  if find_setting PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER; then
    user=${PATRONI_SUPERUSER_USERNAME:-${PGUSER_SUPERUSER:-postgres}} password=$value
  elif find_setting POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD; then
    password=$value
  else
    find_image_user
  fi
}

find_image_user() {
  find_setting POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER ${is_immich:+DB_USERNAME} || value=postgres
  user=$value
  find_setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD ${is_immich:+DB_PASSWORD} || true
  password=$value
}

# use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
use_login() {
  case $1 in
    superuser) find_superuser;;
    image) find_image_user;;
    postgres) find_image_user; user=postgres;;
    *) user=$likely_user password=$likely_password;;
  esac
  export PGUSER="$user" PGPASSWORD="$password"
}

use_first_login() {
  # The kind of login that has worked last, so that the server does not log a failed one at each check.
  LOGIN_FILE=${GUARDIAN_DIR:-/guardian}/login
  # It has the time at which the server refused all logins of the hooks, until it accepts one again.
  REFUSAL_FILE=${GUARDIAN_DIR:-/guardian}/login-refused

  # Immich's image also takes its superuser from DB_USERNAME and DB_PASSWORD. In other images, these variables belong to an application.
  if command -v immich-docker-entrypoint.sh > /dev/null; then is_immich=yes; fi
  find_superuser
  # If only one of PGUSER and PGPASSWORD is set, it may be that of the application's user.
  if [ -n "${PGUSER:-}" ]; then
    [ "$PGUSER" = "$user" ] || find_image_user
  else
    [ "${PGPASSWORD:-$password}" = "$password" ] || find_image_user
  fi
  likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
  export PGDATABASE=postgres PGCONNECT_TIMEOUT=3
  if [ -r "$LOGIN_FILE" ] && read -r login < "$LOGIN_FILE"; then use_login "$login"; else use_login likely; fi
}
use_first_login

# choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
choose_login() {
  tried=''
  for login in likely superuser image postgres; do
    use_login $login
    case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
    tried="$tried|$PGUSER|$PGPASSWORD|"
    if login_error=$("$@" 'select 1' 2>&1); then
      echo $login 2> /dev/null > "$LOGIN_FILE" || true
      return 0
    fi
    is_refusal "$login_error" || break
  done
  use_login likely
  return 1
}

# Keeps the first login of the pod that the server accepts as that of a superuser.
find_superuser_login() {
  for login in likely superuser image postgres; do
    use_login $login
    [ "$(ask_server 'show is_superuser' 2> /dev/null)" != on ] || return 0
  done
  return 1
}

fail() { printf '%s\n' "$1" >&2; exit 1; }

was_refused_recently() { { read -r refused_at < "$REFUSAL_FILE"; } 2> /dev/null && [ $(($(date +%s) - refused_at)) -lt 300 ]; }

# sql QUERY asks the server of this pod.
sql() {
  if ! { sql_error=$(ask_server "$1" 2>&1 >&3); } 3>&1; then
    is_refusal "$sql_error" || { echo "$sql_error" >&2; return 1; }
    choose_login ask_server || { { date +%s > "$REFUSAL_FILE"; } 2> /dev/null || true; echo "$sql_error" >&2; return 1; }
    ask_server "$1" || return 1
  fi
  [ ! -e "$REFUSAL_FILE" ] || rm -f "$REFUSAL_FILE"
}

# If the socket admits only the Unix user of the server, it uses TCP.
ask_server() {
  find_server || true
  set -- ${_quiet_database:+-d "$_quiet_database" -c "$(quiet_statement)"} -XAtqwc "$1"
  { error=$(psql "$@" 2>&1 >&3) && return; } 3>&1
  case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 "$@" 2>&1 >&3) && return; } 3>&1;; esac
  echo "$error" >&2
  return 1
}

# sql_quietly QUERY [DATABASE] is for a query that a check repeats.
sql_quietly() { (_quiet_database=${2:-postgres}; sql "$1"); }

# sql_on HOST QUERY asks another server.
sql_on() { timeout 5 psql -h "$1" -XAtqwc "$2"; }

# Succeeds if this message of psql means that the server runs, and does not accept the login.
is_refusal() {
  case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
  return 1
}

first_line() { printf '%s\n' "$1" | head -n 1; }
