#!/bin/sh
# The steps of a restore to a moment, in a pod with the database's image. GUARDIAN_STEP names the step.
# A private server replays the log in a directory within the data directory, so that no chart can start on half of the data.
set -eu
. ../scripts/setting.sh

. ./databases.sh

is_on_volume() {
  printf '%s\n' "$GUARDIAN_VOLUMES" | {
    while read -r mount; do case $1/ in "${mount%/}"/*) [ -z "$mount" ] || exit 0;; esac; done
    exit 1
  }
}

# A start script may pass another directory than PGDATA to the server. If PGDATA is as it was at the base backup, it will do so again.
folder=${PGDATA:-$GUARDIAN_FOLDER}
if is_on_volume "$GUARDIAN_FOLDER" && { [ "$folder" = "$GUARDIAN_PGDATA" ] || ! is_on_volume "$folder"; }; then folder=$GUARDIAN_FOLDER; fi
folder=${folder%/}
stage=$folder/guardian-restore-in-progress
scratch=/guardian-restore
unset PGHOSTADDR PGSERVICE PGTARGETSESSIONATTRS PGCHANNELBINDING PGREQUIREAUTH
PGOPTIONS=$(options_without_limits "$GUARDIAN_VERSION")
export PGPORT=5432 PGCONNECT_TIMEOUT=0 PGOPTIONS

fail() { echo "$1" >&2; exit 1; }

# Tells the guardian that the archive is at fault, and not this pod, so that a repetition cannot help.
fail_for_archive() { echo unrestorable; fail "$1"; }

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

refuse_data() {
  if [ -e "$folder/guardian-restored" ] && [ ! -e "$folder/postmaster.opts" ]; then
    fail "$folder already has files, from a restore to $(head -n 1 "$folder/guardian-restored" | cut -d ' ' -f 1) on which no server has run.
Repeat the restore to that moment, or delete the PVC to restore another one. Nothing was changed."
  fi
  fail "$folder already has files, such as ${1##*/}. Nothing was changed."
}

# Whether this very restore has put its files in place already. Each start of a server writes postmaster.opts.
is_installed() {
  [ -e "$folder/PG_VERSION" ] && [ ! -e "$folder/postmaster.opts" ] &&
    [ "$(head -n 1 "$folder/guardian-restored" 2> /dev/null)" = "$GUARDIAN_RESTORE" ]
}

prepare() {
  version=$(postgres --version | sed 's/^[^0-9]*\([0-9]*\).*/\1/')
  [ "$version" = "$GUARDIAN_VERSION" ] || fail "The backup is of PostgreSQL $GUARDIAN_VERSION, and the image has version $version.
Restore it beside the database, with --to NAME and an image of that version in --database-image."
  is_on_volume "$folder" || fail "The data directory $folder is on no persistent volume of the pod."
  if is_installed; then finish; echo installed; tail -n +2 "$folder/guardian-restored"; return; fi
  # Only an earlier restore that was killed in its last step leaves files with this mark, and without PG_VERSION.
  if [ -e "$stage/moving" ] && [ ! -e "$folder/PG_VERSION" ]; then each_entry "$folder" rm -rf; fi
  each_entry "$folder" refuse_data
  rm -rf "$stage"
  mkdir -p "$stage/data" "$stage/log" "$stage/received"
  [ "$(id -u)" != 0 ] || chown -R postgres "$folder" $scratch
  chmod g-s,go-rwx "$stage/data"
}

# GNU tar would read and write in pieces of 10 KiB, which takes half as much time again. BusyBox ignores the variable.
unpack() { as_server env TAR_OPTIONS='--blocking-factor=512 --read-full-records' tar -x -m -f - -C "$stage/data"; }

control_value() { in_c_locale pg_controldata "$stage/data" | sed -n "s/^$1 setting: *//p"; }

# in_c_locale COMMAND...
in_c_locale() (export LC_ALL=C; "$@")

# The original's own settings could start an archiver, follow a primary, or connect to other servers. Without a hot standby, only
# the limits for prepared transactions and replication origins have to be as high as those of the original.
configure() {
  prepared=$(control_value max_prepared_xacts)
  [ "$prepared" -gt "$GUARDIAN_PREPARED" ] || prepared=$GUARDIAN_PREPARED
  echo 'local all all trust' > $scratch/pg_hba.conf
  cat > $scratch/postgresql.conf <<CONF
listen_addresses = ''
unix_socket_directories = '$scratch'
hba_file = '$scratch/pg_hba.conf'
hot_standby = off
autovacuum = off
fsync = off
huge_pages = off
jit = off
shared_buffers = 32MB
max_connections = 20
max_locks_per_transaction = $((32768 / (20 + prepared) + 10))
max_pred_locks_per_transaction = 10
max_worker_processes = 0
max_logical_replication_workers = 0
max_replication_slots = 2048
min_wal_size = $((2 * GUARDIAN_SEGMENT_MEGABYTES))MB
max_wal_size = $((256 + 2 * GUARDIAN_SEGMENT_MEGABYTES))MB
max_prepared_transactions = $prepared
track_commit_timestamp = $(control_value track_commit_timestamp)
shared_preload_libraries = '$(printf %s "$GUARDIAN_LIBRARIES" | sed "s/'/''/g")'
password_encryption = 'scram-sha-256'
log_min_error_statement = panic
log_line_prefix = '%e '
lc_messages = 'C'
restore_command = 'sh $scratch/fetch.sh %f %p'
recovery_target_lsn = '$GUARDIAN_STOP'
recovery_target_inclusive = $GUARDIAN_INCLUSIVE
recovery_target_timeline = $GUARDIAN_TIMELINE
recovery_target_action = promote
CONF
  [ "$GUARDIAN_VERSION" -lt 18 ] || printf 'max_active_replication_origins = 2048\nio_method = sync\n' >> $scratch/postgresql.conf
  # Descriptor 3 has the segments in their order, without their blocks of zeros. Each piece follows a line with its place in blocks of
  # 64 KiB, and an empty piece ends a segment. The last one is named `end`. They are read only when recovery asks for them, so the
  # volume needs no room for the whole log. Recovery keeps what it may need again.
  cat > $scratch/fetch.sh <<'FETCH'
case $1 in *.history) exec cp "../log/$1" "$2" 2> /dev/null;; esac
while [ ! -e "../received/$1" ]; do
  [ ! -e ../received/end ] || exit 1
  read -r name first count <&3 || { echo "53100 FATAL: the connection has ended before the log" >&2; exit 1; }
  dd of="../log/$name" bs=65536 seek="$first" count="$count" iflag=fullblock <&3 2> /dev/null ||
    { echo "53100 FATAL: the volume has no room for the segment $name" >&2; exit 1; }
  [ "$count" != 0 ] || : > "../received/$name"
done
mv "../log/$1" "$2" 2> /dev/null
FETCH
  printf %s "$GUARDIAN_HISTORY" > "$stage/log/$GUARDIAN_HISTORY_FILE"
  if [ -e "$stage/data/postgresql.auto.conf" ]; then mv "$stage/data/postgresql.auto.conf" "$stage"; fi
  as_server touch "$stage/data/recovery.signal"
}

# Each line of the log begins with its SQLSTATE. The class 53 is a lack of disk space, memory or input.
fail_with_log() {
  message="PostgreSQL has ended: $(grep -E 'FATAL|PANIC|invalid|incorrect|terminated' $scratch/server.log | head -n 3 | cut -c 7-)"
  if grep -qE '^53|signal 9' $scratch/server.log || ! grep -qE 'FATAL|PANIC' $scratch/server.log; then fail "$message"; fi
  fail_for_archive "$message"
}

replay() {
  configure
  # The start discards its errors, so a missing or broken pg_ctl has to show here.
  pg_ctl --help > /dev/null
  as_server pg_ctl -D "$stage/data" -o "-c config_file=$scratch/postgresql.conf" -l $scratch/server.log -t 604800 start 3<&0 \
    < /dev/null > /dev/null 2>&1 6>&- || fail_with_log
  until grep -qs '^ready' "$stage/data/postmaster.pid"; do
    as_server pg_ctl -D "$stage/data" status > /dev/null || fail_with_log
    sleep 0.2
  done
}

# DROP DATABASE marks its database as invalid before it commits. The replay has stopped before any file was removed, so a database that
# was valid at the end of the base backup is whole.
revive_databases() {
  session -v invalid="{$GUARDIAN_INVALID}" <<'SQL'
update pg_database set datconnlimit = -1 where datconnlimit = -2 and oid <> all (:'invalid'::oid[])
  returning format('The database %I was about to be dropped. It is restored, without a connection limit.', datname);
select format('The database %I is invalid, as it was in the original, because its DROP DATABASE had begun.', datname)
  from pg_database where datconnlimit = -2;
SQL
}

# A replication slot delivers each change once, so a copy with the subscriptions of the original would take changes away from it.
disable_subscriptions() {
  session <<'SQL'
update pg_subscription set subenabled = false from pg_database where subenabled and pg_database.oid = subdbid
  returning format('A subscription is disabled. Once the original is gone for good, run in the database %I: ALTER SUBSCRIPTION %I ENABLE;',
    datname, subname);
SQL
}

name_subscriptions() { session -c "select format('The subscription %I stays enabled.', subname) from pg_subscription where subenabled"; }

name_prepared_transactions() {
  session <<'SQL'
select format('A prepared transaction is open, and holds its locks. To undo it, run in the database %I: ROLLBACK PREPARED %L;', database, gid)
  from pg_prepared_xacts order by prepared;
SQL
}

# Looks at the result of the replay, and prints what the user should know about it. A repetition of the restore prints that again.
check() {
  {
    revive_databases
    if [ -n "$GUARDIAN_KEEP_SUBSCRIPTIONS" ]; then name_subscriptions; else disable_subscriptions; fi
    name_prepared_transactions
  } > "$stage/notes"
  cat "$stage/notes"
  uris=$(database_uris)
  for uri in $uris; do
    error=$(session -d "$uri" -c 'select count(*) from pg_class' 2>&1) && continue
    session -c 'select 1' > /dev/null 2>&1 || fail_with_log
    fail_for_archive "A restored database does not open: $error"
  done
}

query() { session -c "$GUARDIAN_QUERY"; }

# set_password "NAMES OF THE USER'S VARIABLE" DEFAULT "NAMES OF THE PASSWORD'S VARIABLE"
# shellcheck disable=SC2086,SC2154 # The names are words, and find_setting sets `value`.
set_password() {
  find_setting $1 || value=$2
  role=$value
  find_setting $3 || return 0
  (export GUARDIAN_ROLE="$role" GUARDIAN_PASSWORD="$value"; session) <<'SQL'
\set role `printf %s "$GUARDIAN_ROLE"`
\set password `printf %s "$GUARDIAN_PASSWORD"`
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
  # A base backup of an earlier guardian can have zeros at the end of this file.
  if [ -e "$stage/postgresql.auto.conf" ]; then
    tr -d '\000' < "$stage/postgresql.auto.conf" | in_c_locale sed -E "/^($others|stateful_guardian\\.)| = '(ofF|00)'\$/d" > "$stage/data/postgresql.auto.conf"
  fi
  as_server touch "$stage/data/guardian-restored"
  echo "$GUARDIAN_RESTORE" | cat - "$stage/notes" > "$stage/data/guardian-restored"
  rm -f "$stage/data/postmaster.opts"
  : > "$stage/moving"
  each_entry "$stage/data" move_up
  sync -f "$folder" 2> /dev/null || sync
  mv "$stage/data/PG_VERSION" "$folder"
  finish
}

finish() {
  rm -rf "$stage"
  chmod g-s,go-rwx "$folder" 2> /dev/null || true
  sync -f "$folder" 2> /dev/null || sync
}

# Removes what a failed restore has unpacked, so that the volume is as it was. If files have been moved, only a repetition may clean up.
abandon() {
  [ ! -e "$stage/moving" ] || fail "Some files have been moved to $folder already."
  as_server pg_ctl -D "$stage/data" -m immediate stop > /dev/null 2>&1 || true
  rm -rf "$stage"
}

# The guardian stops sending when it reads this line. Until then, the input is taken, because the connection would block otherwise.
[ -z "${GUARDIAN_HAS_INPUT:-}" ] || trap 'echo ended; cat > /dev/null' EXIT
case $GUARDIAN_STEP in
  prepare) prepare;;
  unpack) unpack;;
  replay) replay;;
  check) check;;
  query) query;;
  install) install;;
  abandon) abandon;;
esac
