# shellcheck shell=sh
. ../../postgres-basic/scripts/room.sh

# A switchover keeps clients out with a line in pg_hba.conf, because a client can override default_transaction_read_only. The line
# affects neither replication nor the Unix socket.
CLOSED='host all all all reject # closed for a switchover'

# Removes that line from a file.
remove_rejection() {
  if grep -qsxF "$CLOSED" "$1"; then sed -i "/^$CLOSED\$/d" "$1"; fi
}

admit_clients() {
  remove_rejection "$(sql 'show hba_file')"
  change='reset default_transaction_read_only'
  # A full volume keeps the server read-only, with the spelling of brake.sh.
  if [ -e "${PGDATA:-.}/pg_wal/pgsql_tmp_reserve/brake" ] && measure_room "$PGDATA" && needs_brake; then
    change="set default_transaction_read_only = 'yeS'"
  fi
  psql -XAtq -v ON_ERROR_STOP=1 -c "alter system $change" -c 'select pg_reload_conf()' > /dev/null
}
