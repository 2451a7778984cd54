# shellcheck shell=sh
. ../../postgres-basic/scripts/room.sh

# Removes the line with which switchover.sh keeps clients out from a pg_hba.conf.
remove_rejection() {
  if grep -qs '# closed for a switchover$' "$1"; then sed -i '/# closed for a switchover$/d' "$1"; fi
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
