# shellcheck shell=bash disable=SC2034,SC2154 # The files of this folder share their variables.
# The two sides, `twin` and `guarded`. Each has a primary of that name, and perhaps a standby.
SIDES=(twin guarded)
declare -A address_of=([twin]=127.0.1.1 [guarded]=127.0.2.1 [twin-standby]=127.0.1.2 [guarded-standby]=127.0.2.2 [publisher]=127.0.3.1)

# sql POD STATEMENT... runs each statement as an application does.
sql() { in_pod "$1" psql -XAtq -v ON_ERROR_STOP=1 -h "${address_of[$1]}" -d shop -f - <<< "$(printf '%s;\n' "${@:2}")" 2>> statements.log; }

# as_owner POD STATEMENT... runs them through the socket, and also in a server that is read-only.
as_owner() {
  in_pod "$1" PGOPTIONS=-cdefault_transaction_read_only=off psql -XAtq -v ON_ERROR_STOP=1 -d shop -f - \
    <<< "$(printf '%s;\n' "${@:2}")" 2>> statements.log
}

free_mib() { echo $(($(stat -f -c '%a * %S' "$1.volume") >> 20)); }

# The server says which segments are ready for reuse, whereas the guardian reads their headers.
room_mib() {
  local ready
  ready=$(as_owner "$1" "select count(*) from pg_ls_waldir() where length(name) = 24 and name > pg_walfile_name(pg_current_wal_lsn())")
  echo $(($(free_mib "$1") + 16 * ${ready:-0}))
}

# The larger volumes have ext4. Without loop devices, they are a tmpfs like the smaller ones, of at most 2 GiB.
create_volume() {
  mkdir "$1.volume"
  if [ -e /dev/loop-control ] && ((volume_mib > 400)); then
    truncate -s "${volume_mib}M" "$1.disk"
    mkfs.ext4 -q -m 0 -b 4096 -N 8192 -E lazy_journal_init=1 "$1.disk"
    mount -o loop,noinit_itable,nobarrier "$1.disk" "$1.volume"
  else
    mount -t tmpfs -o "size=$((volume_mib > 2048 ? 2048 : volume_mib))m" tmpfs "$1.volume"
  fi
  chmod 777 "$1.volume"
}

create_pod() {
  local ordinal=0
  [[ $1 != *-standby ]] || ordinal=1
  new_pod "$1" "PATH=/usr/lib/postgresql/$version/bin:/bin" PGDATA=/data/pg PGHOST=/tmp PGUSER=postgres PGPASSWORD=unused \
    "PRIMARY_SERVICE=${address_of[${1%-standby}]}" GUARDIAN_{PEERS,READY_PEERS,OLD_IP,PRIMARY}= GUARDIAN_DATA=member GUARDIAN_CLUSTER=exists \
    GUARDIAN_ORDINAL=$ordinal
}

has_process() { [ -e "$1.runs" ]; }
is_up() { has_process "$1" && in_pod "$1" pg_isready -q; }
panics() { grep -c PANIC "$1.log" || true; }

# Waits until the server accepts connections, has ended, or goes round in circles because each of its recoveries fails.
await_server() {
  local before
  before=$(panics "$1")
  until is_up "$1"; do
    has_process "$1" && (($(panics "$1") < before + 3)) || return 1
    sleep 0.05
  done
}

start_container() {
  touch "$1.runs" "$1.log"
  { in_pod "$1" postgres -h "${address_of[$1]}" || true; rm "$1.runs"; } < /dev/null >> "$1.log" 2>&1 &
  await_server "$1"
}

# stop_container POD MODE
stop_container() {
  in_pod "$1" pg_ctl stop --no-wait -m "$2" &> /dev/null || true
  while has_process "$1"; do sleep 0.05; done
}

# The histories of one version share their first data directory. Only a step causes a checkpoint.
create_template() {
  local flag=()
  case $checksums/$version in on/*) flag=(--data-checksums) ;; off/18) flag=(--no-data-checksums) ;; esac
  in_pod twin initdb --no-sync --auth=trust "${flag[@]}" &> initdb.log
  printf '%s\n' "unix_socket_directories = '/tmp'" 'shared_buffers = 16MB' 'jit = off' 'wal_level = logical' 'checkpoint_timeout = 1d' \
    'autovacuum_naptime = 1s' 'archive_mode = on' "archive_command = 'test ! -e /tmp/archive-is-down'" \
    'wal_retrieve_retry_interval = 200ms' >> twin.volume/pg/postgresql.conf
  echo 'host all,replication all all trust' >> twin.volume/pg/pg_hba.conf
  start_container twin
  in_pod twin psql -Xqc 'create database shop'
  sql twin 'create table orders (id int)' 'create table events (body text)' 'create table published (body text)' \
    'alter table events alter body set storage plain' 'alter table published alter body set storage plain'
  stop_container twin fast
  mv twin.volume/pg "$1"
}

copy_template() {
  [ -d "$shared/template-$checksums" ] || create_template "$shared/template-$checksums"
  cp -a "$shared/template-$checksums" "$1.volume/pg"
  echo "wal_keep_size = ${owners_keep_mib}MB" >> "$1.volume/pg/postgresql.conf"
}

# create_server POD ROOM. A filler stands for the old tables.
create_server() {
  create_volume "$1"
  create_pod "$1"
  copy_template "$1"
  local filler_mib=$(($(free_mib "$1") - $2))
  fallocate -l "$((filler_mib > 0 ? filler_mib : 1))M" "$1.volume/filler"
}

create_standby() {
  local data=$1-standby.volume/pg room=$first_room_mib
  [ "$standby" != tighter ] || room=$((room - 45))
  create_server "$1-standby" "$room"
  install -o 999 /dev/null "$data/standby.signal"
  echo "primary_conninfo = 'host=${address_of[$1]}'" >> "$data/postgresql.auto.conf"
  if $standby_has_slot; then
    sql "$1" "select pg_create_physical_replication_slot('standby', true)" > /dev/null
    echo "primary_slot_name = 'standby'" >> "$data/postgresql.conf"
  fi
  start_container "$1-standby"
}

create_publisher() {
  with_volume publisher
  create_pod publisher
  copy_template publisher
  start_container publisher
  sql publisher 'create publication everything for table published'
}

create_servers() {
  local side
  for side in "${SIDES[@]}"; do
    create_server "$side" "$first_room_mib"
    start_container "$side"
    [ "$standby" = none ] || create_standby "$side"
  done
  $has_subscription || return 0
  create_publisher
  for side in "${SIDES[@]}"; do
    sql "$side" "create subscription $side connection 'host=${address_of[publisher]} dbname=shop' publication everything with (copy_data = false)"
  done
}

standby_is_away=false
has_standby() { [ "$standby" != none ] && ! $standby_is_away; }

# Succeeds when the standby of this side has caught up, or cannot go on.
standby_rests() {
  local position
  is_up "$1-standby" && position=$(as_owner "$1" 'select pg_current_wal_flush_lsn()') || return 0
  [ "$(as_owner "$1-standby" "select pg_last_wal_replay_lsn() >= '$position'")" = t ] ||
    tail -n 4 "$1-standby.log" | grep -qE 'already been removed|does not exist|No space left'
}

# A crash can leave an incomplete record at the end of the log, so the wait has a limit.
await_standby() {
  has_standby || return 0
  for _ in $(seq 50); do
    if standby_rests "$1"; then return; fi
    sleep 0.1
  done
}
