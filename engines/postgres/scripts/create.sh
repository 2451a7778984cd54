# shellcheck shell=sh
# shellcheck disable=SC2154 # data.sh sets `aside`, and find_setting sets `value`.
# initdb and `postgres --single` refuse a user id that has no name. The public image has nss_wrapper for that. It fails without one.
name_unknown_user() {
  if id -un > /dev/null 2>&1; then return; fi
  for wrapper in /usr/lib*/libnss_wrapper.so /usr/lib/*/libnss_wrapper.so; do [ ! -e "$wrapper" ] || break; done
  [ -e "$wrapper" ] || return 1
  echo "postgres:x:$(id -u):$(id -g)::$PGDATA:false" > /guardian/passwd
  echo "postgres:x:$(id -g):" > /guardian/group
  export LD_PRELOAD="$wrapper" NSS_WRAPPER_PASSWD=/guardian/passwd NSS_WRAPPER_GROUP=/guardian/group
}

# Does what the entry point of the public image does after initdb.
# shellcheck disable=SC2030 # The variables are meant for this subshell only.
run_first_start() (
  export PGHOST=/guardian
  pg_ctl -D "$aside.new" -o "-c listen_addresses= -c unix_socket_directories=$PGHOST" --wait start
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
  pg_ctl -D "$aside.new" --mode=fast --wait stop
)

# shellcheck disable=SC2031,SC2120 # It uses the PGUSER of the script, and sets its own arguments.
create_without_entry_point() {
  [ -n "$PGPASSWORD" ] || fail "The superuser has no password. Set POSTGRES_PASSWORD or POSTGRES_PASSWORD_FILE in the container"
  name_unknown_user || fail "initdb cannot run as user id $(id -u), which the image does not know. Set runAsUser to the id of the user postgres"
  # The image defines POSTGRES_INITDB_ARGS as words for the shell.
  eval "set -- $POSTGRES_INITDB_ARGS"
  printf '%s\n' "$PGPASSWORD" |
    initdb -D "$aside.new" --username="$PGUSER" --pwfile=/dev/stdin --auth-local=trust --auth-host=scram-sha-256 --data-checksums --encoding=UTF8 "$@"
  echo 'host all,replication all all scram-sha-256' >> "$aside.new/pg_hba.conf"
  run_first_start
}

# The public image has this program for its first start alone. pg_rewind needs the checksums.
create_with_entry_point() (
  unset PGDATABASE PGHOST
  # Unlike the usual entry point, this program would source the owner's scripts with `set -u`. The trap does not apply within them.
  echo 'unset BASH_ENV; trap "set +u" DEBUG' > /guardian/bash-env
  BASH_ENV=/guardian/bash-env PGDATA=$aside.new POSTGRES_INITDB_ARGS="--data-checksums $POSTGRES_INITDB_ARGS" TMPDIR=/guardian docker-ensure-initdb.sh
)

# export_setting NAME DEFAULT exports a variable of the image. The entry point refuses one that also has a _FILE form.
export_setting() {
  find_setting "$1" || value=$2
  export "$1=$value"
  unset "$1_FILE"
}

# The server's container will find the data, and skip the first start of its image. So that happens here.
# shellcheck disable=SC2031,SC2153 # It uses the PGUSER of the script, and export_setting sets the other variables.
create_database() {
  export_setting POSTGRES_USER "$PGUSER"
  export_setting POSTGRES_PASSWORD "$PGPASSWORD"
  export_setting POSTGRES_DB "$POSTGRES_USER"
  export_setting POSTGRES_INITDB_ARGS ''
  # The entry point creates only one superuser.
  if command -v docker-ensure-initdb.sh > /dev/null && [ "$POSTGRES_USER:$POSTGRES_PASSWORD" = "$PGUSER:$PGPASSWORD" ]; then
    create_with_entry_point
    allow_replication "$aside.new/pg_hba.conf"
  else
    # shellcheck disable=SC2119 # It takes no arguments.
    create_without_entry_point
  fi
  install_new_data
}
