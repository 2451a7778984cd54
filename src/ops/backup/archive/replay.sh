# shellcheck shell=sh
# The steps of a restore to a moment, in a pod with the database's image. The guardian puts find_setting before this text.
# A private server replays the log in a directory within the data directory, so that no chart can start on half of the data.

scratch=/guardian-restore
folder=${PGDATA:-$GUARDIAN_FOLDER}
folder=${folder%/}
stage=$folder/guardian-restore-in-progress
unset PGHOSTADDR PGSERVICE PGOPTIONS PGTARGETSESSIONATTRS PGCHANNELBINDING PGREQUIREAUTH
export PGPORT=5432

fail() { echo "$1" >&2; exit 1; }

# PostgreSQL's programs refuse to run as root.
as_server() {
  if [ "$(id -u)" != 0 ]; then "$@"; return; fi
  for program in gosu su-exec; do
    if command -v $program > /dev/null; then $program postgres "$@"; return; fi
  done
  setpriv --reuid=postgres --regid=postgres --init-groups "$@"
}

session() { psql -XAtqw -v ON_ERROR_STOP=1 -h $scratch -U "$GUARDIAN_USER" -d postgres "$@"; }

# each_entry DIRECTORY COMMAND... runs the command with each entry, except those that say nothing about the data.
each_entry() {
  directory=$1
  shift
  for entry in "$directory"/* "$directory"/.[!.]*; do
    case $entry in "$stage" | */lost+found) ;; *) [ ! -e "$entry" ] || "$@" "$entry";; esac
  done
}

is_on_volume() {
  printf '%s\n' "$GUARDIAN_VOLUMES" | {
    while read -r mount; do case $folder/ in "${mount%/}"/*) [ -z "$mount" ] || exit 0;; esac; done
    exit 1
  }
}

refuse_data() { fail "$folder already has files, such as ${1##*/}. Nothing was changed."; }

prepare() {
  version=$(postgres --version | sed 's/^[^0-9]*\([0-9]*\).*/\1/')
  [ "$version" = "$GUARDIAN_VERSION" ] || fail "The backup is of PostgreSQL $GUARDIAN_VERSION, and the image has version $version."
  is_on_volume || fail "The data directory $folder is on no persistent volume of the pod."
  # Only an earlier restore that was killed in its last step leaves files with this mark, and without PG_VERSION.
  if [ -e "$stage/moving" ] && [ ! -e "$folder/PG_VERSION" ]; then each_entry "$folder" rm -rf; fi
  each_entry "$folder" refuse_data
  rm -rf "$stage"
  mkdir -p "$stage/data" "$stage/log" "$stage/received"
  [ "$(id -u)" != 0 ] || chown -R postgres "$folder" $scratch
  chmod g-s,go-rwx "$stage/data"
}

unpack() { as_server tar -x -m -f - -C "$stage/data"; }

control_value() { LC_ALL=C pg_controldata "$stage/data" | sed -n "s/^$1 setting: *//p"; }

# The original's own settings could start an archiver, follow a primary, or connect to other servers.
configure() {
  echo 'local all all trust' > $scratch/pg_hba.conf
  cat > $scratch/postgresql.conf <<CONF
listen_addresses = ''
unix_socket_directories = '$scratch'
hba_file = '$scratch/pg_hba.conf'
hot_standby = off
autovacuum = off
fsync = off
shared_buffers = 32MB
max_connections = 20
max_locks_per_transaction = 1024
max_worker_processes = 0
max_logical_replication_workers = 0
max_wal_size = 256MB
max_prepared_transactions = $(control_value max_prepared_xacts)
track_commit_timestamp = $(control_value track_commit_timestamp)
shared_preload_libraries = '$(printf %s "$GUARDIAN_LIBRARIES" | sed "s/'/''/g")'
password_encryption = 'scram-sha-256'
log_min_error_statement = panic
restore_command = 'sh $scratch/fetch.sh %f %p'
recovery_target_time = '$GUARDIAN_MOMENT'
recovery_target_timeline = $GUARDIAN_TIMELINE
recovery_target_action = promote
CONF
  # Descriptor 3 has the segments in their order, each after a line with its name. They are read only when recovery asks for them,
  # so the volume needs no room for the whole log. Recovery keeps what it may need again.
  cat > $scratch/fetch.sh <<'FETCH'
case $1 in *.history) exec cp "../log/$1" "$2" 2> /dev/null;; esac
while [ ! -e "../received/$1" ]; do
  read -r name megabytes <&3 || exit 1
  dd of="../log/$name" bs=1048576 count="$megabytes" iflag=fullblock <&3 2> /dev/null || exit 1
  : > "../received/$name"
done
mv "../log/$1" "$2" 2> /dev/null
FETCH
  printf %s "$GUARDIAN_HISTORY" > "$stage/log/$GUARDIAN_HISTORY_FILE"
  if [ -e "$stage/data/postgresql.auto.conf" ]; then mv "$stage/data/postgresql.auto.conf" "$stage"; fi
  as_server touch "$stage/data/recovery.signal"
}

fail_with_log() { fail "PostgreSQL has ended: $(grep -E 'FATAL|PANIC|invalid|incorrect|terminated' $scratch/server.log | head -n 3)"; }

replay() {
  configure
  as_server pg_ctl -D "$stage/data" -o "-c config_file=$scratch/postgresql.conf" -l $scratch/server.log -t 604800 start 3<&0 \
    < /dev/null > /dev/null 2>&1 || fail_with_log
  until grep -qs '^ready' "$stage/data/postmaster.pid"; do
    as_server pg_ctl -D "$stage/data" status > /dev/null || fail_with_log
    sleep 0.2
  done
}

query() { session -c "$GUARDIAN_QUERY"; }

# set_password "NAMES OF THE USER'S VARIABLE" DEFAULT "NAMES OF THE PASSWORD'S VARIABLE"
# shellcheck disable=SC2086,SC2154 # The names are words, and find_setting sets `value`.
set_password() {
  find_setting $1 || value=$2
  role=$value
  find_setting $3 || return 0
  GUARDIAN_ROLE=$role GUARDIAN_PASSWORD=$value session <<'SQL'
\set role `printf %s "$GUARDIAN_ROLE"`
\set password `printf %s "$GUARDIAN_PASSWORD"`
set default_transaction_read_only = off;
select format('alter role %I password %L', rolname, :'password') from pg_roles where rolname = :'role' \gexec
select 'The role ' || quote_ident(rolname) || ' has the password of this installation.' from pg_roles where rolname = :'role';
SQL
}

move_up() { [ "${1##*/}" = PG_VERSION ] || mv "$1" "$folder"; }

install() {
  set_password PGUSER '' PGPASSWORD
  set_password 'POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER' postgres 'POSTGRES_PASSWORD POSTGRESQL_PASSWORD'
  set_password '' postgres 'POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD'
  set_password 'POSTGRES_REPLICATION_USER POSTGRESQL_REPLICATION_USER REPLICATION_USER' '' \
    'POSTGRES_REPLICATION_PASSWORD POSTGRESQL_REPLICATION_PASSWORD REPLICATION_PASSWORD'
  set_password CUSTOM_USER '' CUSTOM_PASSWORD
  as_server pg_ctl -D "$stage/data" -m fast -t 3600 stop > /dev/null
  # These settings are about the original's peers and archive. The guardian's own wal_keep_size was meant for another disk.
  others='primary_conninfo|primary_slot_name|restore_command|recovery_target|archive_|default_transaction_read_only|wal_keep_size'
  as_server touch "$stage/data/postgresql.auto.conf"
  grep -Evs "^($others)" "$stage/postgresql.auto.conf" > "$stage/data/postgresql.auto.conf" || true
  rm -f "$stage/data/postmaster.opts"
  : > "$stage/moving"
  each_entry "$stage/data" move_up
  sync -f "$folder" 2> /dev/null || sync
  mv "$stage/data/PG_VERSION" "$folder"
  rm -rf "$stage"
  chmod g-s,go-rwx "$folder" 2> /dev/null || true
  sync -f "$folder" 2> /dev/null || sync
}

# The guardian stops sending when it reads this line. Until then, the input is taken, because the connection would block otherwise.
[ -z "${GUARDIAN_HAS_INPUT:-}" ] || trap 'echo ended; cat > /dev/null' EXIT
"$GUARDIAN_STEP"
