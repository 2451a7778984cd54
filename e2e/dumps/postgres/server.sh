# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# Starts and asks PostgreSQL servers. `programs` is the directory of the server's programs, and `settings` has further arguments for it.
policies=(postgres-basic postgres)
export LC_ALL=C
superuser=postgres settings=()

as_superuser() {
  in_pod "$1" "PGPORT=${port_of[$1]}" sh -c 'PGHOST=/tmp PGUSER=$POSTGRES_USER PGPASSWORD=$POSTGRES_PASSWORD exec "$@"' sh "${@:2}"
}

sql() {
  as_superuser "$1" env PGDATABASE=postgres PGCLIENTENCODING=UTF8 \
    'PGOPTIONS=-c default_transaction_read_only=off -c statement_timeout=0 -c role=none -c client_min_messages=error' \
    psql -XAtqw -v ON_ERROR_STOP=1 "${@:2}"
}

answers_true() { [ "$(sql "$1" -c "$2" "${@:3}")" = t ]; }
expect_true() { answers_true "$@" || die "this is not true in $1: $2"; }
prepare() { new_pod "$1" "POSTGRES_USER=$superuser" "POSTGRES_PASSWORD=$2" PGDATA=/data/pg "PATH=$programs:/bin"; }

start() {
  serve "$1" postgres -p "${port_of[$1]}" -k /tmp -h 127.0.0.1 -c shared_buffers=32MB -c jit=off -c wal_level=logical -c max_prepared_transactions=2 \
    "${settings[@]}" "${@:2}"
  eventually sql "$1" -c 'select 1'
}

# initialize POD PASSWORD starts a server that has only what initdb creates.
initialize() {
  prepare "$@"
  in_pod "$1" sh -c 'echo "$POSTGRES_PASSWORD" > /tmp/password
    initdb --username="$POSTGRES_USER" --auth=scram-sha-256 --pwfile=/tmp/password --encoding=UTF8 --no-sync' >> "$1.log" 2>&1
  start "$1"
}

# content_of POD DATABASE prints a database as its catalogs and checksums describe it.
content_of() { sql "$1" -d "$2" < "$here/postgres/database.sql" | sort; }

content() {
  local database
  sql "$1" < "$here/postgres/server.sql" | sort
  for database in $(sql "$1" -c "select regexp_replace(encode(convert_to(datname, 'UTF8'), 'hex'), '..', '%\\&', 'g') from pg_database where datallowconn order by datname"); do
    content_of "$1" "postgresql:///$database"
  done
}

# task_with VARIABLES POD TASK has a VARIABLE=VALUE on each line of its first argument.
task_with() (
  mapfile -t -O ${#task_variables[@]} task_variables <<< "$1"
  task "${@:2}"
)

replacing() { task_with GUARDIAN_REPLACE=true "$@"; }

objects_of() { task "$1" inventory | awk -F '\t' '$1 == "database" { print $1, $2 } $1 == "object"' | sort; }
expect_silence() { [ ! -s task.stderr ] || die "$1 has printed: $(cat task.stderr)"; }
expect_message() { grep -qE "$1" task.stderr || die "the task should have said '$1', but said: $(cat task.stderr)"; }
