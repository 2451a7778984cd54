# shellcheck shell=sh
# initdb refuses a user id that has no name. The public image has nss_wrapper for that.
name_unknown_user() {
  if id -un > /dev/null 2>&1; then return; fi
  wrapper=$(find /usr/lib -maxdepth 2 -name libnss_wrapper.so | head -n 1)
  [ -n "$wrapper" ] || fail "initdb cannot run as user id $(id -u), which the image does not know. Set runAsUser to the id of the user postgres"
  echo "postgres:x:$(id -u):$(id -g)::$PGDATA:false" > /guardian/passwd
  echo "postgres:x:$(id -g):" > /guardian/group
  export LD_PRELOAD="$wrapper" NSS_WRAPPER_PASSWD=/guardian/passwd NSS_WRAPPER_GROUP=/guardian/group
}

# The image's entry point does the following only at a first start without data, which never happens with this policy.
# shellcheck disable=SC2030 # The variables are meant for this subshell only.
run_first_start() (
  export PGHOST=/guardian POSTGRES_USER="${POSTGRES_USER:-$PGUSER}"
  export POSTGRES_DB="${POSTGRES_DB:-$POSTGRES_USER}"
  if [ -n "${POSTGRES_PASSWORD_FILE:-}" ]; then POSTGRES_PASSWORD=$(cat "$POSTGRES_PASSWORD_FILE"); fi
  export POSTGRES_PASSWORD="${POSTGRES_PASSWORD:-$PGPASSWORD}"
  pg_ctl -D "$PGDATA.new" -o "-c listen_addresses= -c unix_socket_directories=$PGHOST" --wait start
  psql -Xq -v ON_ERROR_STOP=1 <<'SQL'
\getenv user POSTGRES_USER
\getenv password POSTGRES_PASSWORD
\getenv database POSTGRES_DB
set log_min_error_statement = panic;
select format('create role %I superuser login password %L', :'user', :'password') where not exists (select from pg_roles where rolname = :'user') \gexec
select format('create database %I owner %I', :'database', :'user') where not exists (select from pg_database where datname = :'database') \gexec
SQL
  export PGUSER="$POSTGRES_USER" PGDATABASE="$POSTGRES_DB"
  for file in /docker-entrypoint-initdb.d/*; do
    case $file in
    *.sh) if [ -x "$file" ]; then "$file"; else bash -e "$file"; fi;;
    *.sql) psql -Xq -v ON_ERROR_STOP=1 -f "$file";;
    *.sql.gz) gunzip -t "$file"; gunzip -c "$file" | psql -Xq -v ON_ERROR_STOP=1;;
    *.sql.*) fail "$file cannot be run: provide it as a .sql or .sql.gz file";;
    esac
  done
  pg_ctl -D "$PGDATA.new" --mode=fast --wait stop
)

# shellcheck disable=SC2031,SC2120 # It uses the PGUSER of the script, and sets its own arguments.
create_database() {
  name_unknown_user
  # The image defines POSTGRES_INITDB_ARGS as words for the shell.
  eval "set -- ${POSTGRES_INITDB_ARGS:-}"
  printf '%s\n' "$PGPASSWORD" |
    initdb -D "$PGDATA.new" --username="$PGUSER" --pwfile=/dev/stdin --auth-local=trust --auth-host=scram-sha-256 --data-checksums --encoding=UTF8 "$@"
  echo 'host all,replication all all scram-sha-256' >> "$PGDATA.new/pg_hba.conf"
  run_first_start
  mv "$PGDATA.new" "$PGDATA"
}
