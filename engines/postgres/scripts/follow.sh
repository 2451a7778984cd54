#!/bin/sh
# Runs before PostgreSQL starts. The first pod creates the database, and the others copy it. Whoever has data already follows the primary.
set -eu
: "${PRIMARY_SERVICE:=postgres-primary}"
ask() { psql -h "$1" -XAtqc "$2"; }
answers() {
  for _ in 1 2 3; do
    # shellcheck disable=SC2086 # The value is one word, or a list of words.
    if state=$(ask $PRIMARY_SERVICE 'select pg_is_in_recovery()'); then [ "$state" = f ]; return; fi
    # shellcheck disable=SC2086 # The value is one word, or a list of words.
    if ! pg_isready -q -h $PRIMARY_SERVICE; then return 1; fi
    sleep 1
  done
  # Without this, there would be a second primary.
  echo "$PRIMARY_SERVICE accepts connections, but not those of this pod: check the password" >&2
  exit 1
}
# A node that was cut off starts this pod while it still stops the last one, on the same volume, and its Service may still lead to that server.
lock=$PGDATA/postmaster.pid
for _ in $(seq 120); do
  # shellcheck disable=SC2015 # The last command has to run if either test fails.
  [ -e "$lock" ] && [ -n "$GUARDIAN_OLD_IP" ] || break
  timeout 1 pg_isready -q -h "$GUARDIAN_OLD_IP" || [ $? = 1 ] || break
  sleep 1
done
if [ -e "$PGDATA.first" ]; then
  rm "$PGDATA.first"
  # Unless the others have started without it.
  if ! answers; then exit 0; fi
fi
if [ "$GUARDIAN_DATA" = left ]; then rm -rf "$PGDATA"; fi
rm -rf "$PGDATA.new" "$PGDATA.old"
# hand-over.sh may have been killed before anybody took over, and the data of a restored copy names the primary of the original.
primary=$PRIMARY_SERVICE
settle() {
  sed -i -e '/^default_transaction_read_only/d' -e "/^primary_conninfo/s,host=\(''\)*[a-z0-9./-]*,host=\1$primary," "$1/postgresql.auto.conf"
}
# Half of it may have been rewound when this was cut off.
half=$PGDATA.half
if [ -d "$PGDATA" ] && [ ! -e "$half" ]; then
  settle "$PGDATA"
  # Nobody else is the primary: as before, it is this one, or a replica that waits for it. With a restored volume, one of the others takes over.
  if ! answers && [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" != copy/exists ]; then
    if [ -e "$PGDATA/standby.signal" ]; then exit 0; fi
    # It may have been away for days, and another primary may have been lost since.
    # shellcheck disable=SC2010 # WAL files have plain names.
    own=$((0x$(ls "$PGDATA/pg_wal" | grep -xE '[0-9A-F]{24}' | cut -c1-8 | sort | tail -n 1)))
    later=
    for peer in $GUARDIAN_PEERS; do
      later=$(ask "$peer" "select greatest(c.timeline_id, r.min_recovery_end_timeline) > $own from pg_control_checkpoint() c, pg_control_recovery() r") ||
        continue
      if [ "$later" = t ]; then
        echo "$peer knows a later primary, for which this waits. If that is lost, promote a replica" >&2
        until answers; do sleep 1; done
        break
      fi
    done
    if [ "$later" != t ]; then exit 0; fi
  fi
  # pg_rewind cannot read a replica that has crashed. It goes on where it was. If it cannot, the rule below recreates it, and then it has been stopped.
  if [ -e "$PGDATA/standby.signal" ] && ! pg_controldata | grep -q 'shut down in recovery'; then exit 0; fi
  # After a crash, pg_rewind takes the lock file for that of a server that runs. Without the file, one that does ends within a minute. Little data is
  # copied sooner than that.
  if [ -e "$lock" ] && [ "$(du -sm "$PGDATA/base" | cut -f1)" -ge 1024 ]; then mv "$lock" "$PGDATA.lock"; fi
  if [ -e "$PGDATA.lock" ]; then sleep 65; rm "$PGDATA.lock"; fi
  # What only this one has written goes, because the primary has gone on without it.
  touch "$half"
  if pg_rewind -D "$PGDATA" --source-server="host=$PRIMARY_SERVICE dbname=postgres" --write-recovery-conf 2> /tmp/rewind; then
    rm "$half"
    settle "$PGDATA"
    # The primary keeps its log only for a while.
    next=$(pg_controldata | sed -n 's/^Minimum recovery ending location: *//p')
    if [ "$next" = 0/0 ]; then next=$(pg_controldata | sed -n 's/^Latest checkpoint location: *//p'); fi
    # shellcheck disable=SC2086 # The value is one word, or a list of words.
    kept=$(ask $PRIMARY_SERVICE "select count(*) from pg_ls_waldir() where right(name, 16) = right(pg_walfile_name('$next'), 16)")
    if [ "$kept" != 0 ]; then exit 0; fi
  fi
  cat /tmp/rewind >&2
  # It says so before it changes anything.
  if ! grep -q 'rewinding from' /tmp/rewind; then rm -f "$half"; fi
  echo "its data cannot be made to follow the primary, so all is copied"
elif [ "$GUARDIAN_CLUSTER" = new ] && [ "$GUARDIAN_ORDINAL" = 0 ]; then
  printf '%s\n' "$PGPASSWORD" > /tmp/password
  initdb -D "$PGDATA.new" --pwfile=/tmp/password --auth-local=trust --auth-host=scram-sha-256 --data-checksums --encoding=UTF8 --locale=C
  echo 'host all,replication all all scram-sha-256' >> "$PGDATA.new/pg_hba.conf"
  mv "$PGDATA.new" "$PGDATA"
  exit 0
fi
# If this was the primary, its data is lost, and a replica takes over.
until answers; do sleep 1; done
# The old data stays until the copy is complete, if there is room for both.
# shellcheck disable=SC2086 # The value is one word, or a list of words.
needed=$(ask $PRIMARY_SERVICE 'select (1.2 * sum(pg_database_size(oid)) / 1024 + 262144)::bigint from pg_database')
if [ "$(df -Pk "${PGDATA%/*}" | awk 'NR == 2 { print $4 }')" -lt "$needed" ]; then rm -rf "$PGDATA"; fi
# shellcheck disable=SC2086 # The value is one word, or a list of words.
pg_basebackup -D "$PGDATA.new" -h $PRIMARY_SERVICE --checkpoint=fast --write-recovery-conf
settle "$PGDATA.new"
if [ -d "$PGDATA" ]; then mv "$PGDATA" "$PGDATA.old"; fi
mv "$PGDATA.new" "$PGDATA"
rm -rf "$PGDATA.old" "$half"
