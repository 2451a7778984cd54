#!/bin/bash
# The entry point of the test images of PostgreSQL. It follows the documented behaviour of the official image, as far as the guardian
# can observe it. Under the name docker-ensure-initdb.sh, it creates the database if there is none, and starts no server. Only
# under that name is an unset variable an error, also in the scripts that it sources.
set -eo pipefail
[ "${0##*/}" != docker-ensure-initdb.sh ] || set -u
[ "${BASH_SOURCE[0]}" = "$0" ] || { echo "This entry point lacks the functions of the official one, so it cannot be sourced." >&2; exit 1; }

# read_setting NAME [DEFAULT] exports a variable, whose value may also be in the file that NAME_FILE names.
read_setting() {
  local file=$1_FILE value=${!1:-}
  if [ -n "${!file:-}" ]; then
    [ -z "$value" ] || { echo "Set either $1 or $file, and not both." >&2; exit 1; }
    value=$(cat "${!file}")
  fi
  export "$1=${value:-${2:-}}"
  unset "$file"
}

# A user other than root may lack the right to change a mode. PostgreSQL then decides whether it accepts the directory.
prepare_directories() {
  local directory
  for directory in "$PGDATA" ${POSTGRES_INITDB_WALDIR:+"$POSTGRES_INITDB_WALDIR"}; do
    mkdir -p "$directory"
    chmod u=rwx,go=,g-s,-t "$directory" || true
    [ $UID != 0 ] || chown -R postgres "$directory"
  done
  chmod 3775 /var/run/postgresql || true
  [ $UID != 0 ] || chown -R postgres /var/run/postgresql/
}

# Without options, initdb trusts the socket and the loopback addresses. It also needs a name for its user.
run_initdb() (
  if ! id -un > /dev/null 2>&1; then
    NSS_WRAPPER_PASSWD=$(mktemp) NSS_WRAPPER_GROUP=$(mktemp)
    echo "postgres:x:$UID:$(id -g)::$PGDATA:/bin/false" > "$NSS_WRAPPER_PASSWD"
    echo "postgres:x:$(id -g):" > "$NSS_WRAPPER_GROUP"
    export LD_PRELOAD=libnss_wrapper.so NSS_WRAPPER_PASSWD NSS_WRAPPER_GROUP
  fi
  # The variable has words for the shell.
  local -a options="($POSTGRES_INITDB_ARGS)"
  initdb --username="$POSTGRES_USER" --pwfile=<(printf '%s\n' "$POSTGRES_PASSWORD") \
    ${POSTGRES_INITDB_WALDIR:+"--waldir=$POSTGRES_INITDB_WALDIR"} "${options[@]}"
)

run_sql() { PGHOST='' PGHOSTADDR='' psql -Xw -v ON_ERROR_STOP=1 -U "$POSTGRES_USER" -d "$POSTGRES_DB" "$@"; }

run_init_scripts() {
  local file
  for file in /docker-entrypoint-initdb.d/*; do
    # shellcheck source=/dev/null
    case $file in
      *.sh) if [ -x "$file" ]; then "$file"; else . "$file"; fi ;;
      *.sql) run_sql -f "$file" ;;
      *.sql.gz) gunzip -c "$file" | run_sql ;;
      *.sql.xz) xzcat "$file" | run_sql ;;
      *.sql.zst) zstd -dc "$file" | run_sql ;;
    esac
  done
}

# create_database ARGUMENT_OF_THE_SERVER... For a while, a temporary server answers on the socket, but not on the network.
create_database() {
  if [ -z "$POSTGRES_PASSWORD" ] && [ "${POSTGRES_HOST_AUTH_METHOD:-}" != trust ]; then
    echo "A new database needs POSTGRES_PASSWORD, or POSTGRES_HOST_AUTH_METHOD=trust." >&2
    exit 1
  fi
  run_initdb
  echo "host all all all ${POSTGRES_HOST_AUTH_METHOD:-$(postgres -C password_encryption "$@")}" >> "$PGDATA/pg_hba.conf"
  local -x PGPASSWORD=${PGPASSWORD:-$POSTGRES_PASSWORD}
  pg_ctl --wait -o "$(printf '%q ' "$@" --listen_addresses= -p "${PGPORT:-5432}")" start
  run_sql -d postgres -v name="$POSTGRES_DB" <<'SQL'
select format('create database %I', :'name') where not exists (select from pg_database where datname = :'name') \gexec
SQL
  run_init_scripts
  pg_ctl --wait --mode=fast stop
}

only_creates=
[ "${0##*/}" != docker-ensure-initdb.sh ] || only_creates=yes
if [[ ${1:-} = -* || ( -n $only_creates && ${1:-} != postgres ) ]]; then set -- postgres "$@"; fi
if [[ $1 != postgres || " $* " =~ \ (-V|--version|--help)\  ]]; then exec "$@"; fi

read_setting POSTGRES_USER postgres
read_setting POSTGRES_PASSWORD
read_setting POSTGRES_DB "$POSTGRES_USER"
read_setting POSTGRES_INITDB_ARGS
prepare_directories
[ $UID != 0 ] || exec gosu postgres "$0" "$@"
[ -s "$PGDATA/PG_VERSION" ] || create_database "${@:2}"
# The server does not inherit the password.
unset "${!POSTGRES_@}"
[ -n "$only_creates" ] || exec "$@"
