#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database. The clients use the login of the hooks,
# because a connection pooler knows no other. If the Service also leads to standbys, they connect again until they reach the primary.
set -eu
. ./client.sh

through_service() {
  PGCONNECT_TIMEOUT=2 PGTARGETSESSIONATTRS=read-write psql -h "$GUARDIAN_HOST" -p "${PGPORT:-${POSTGRESQL_PORT_NUMBER:-5432}}" -XAtqw "$@"
}

# A number that is sent again is written again, so that its commit waits for synchronous standbys, too.
insert() { echo "insert into guardian_drill values ($1) on conflict (n) do update set n = excluded.n"; }

case $GUARDIAN_HOOK in
drill.write)
  message=$(through_service -c "$(insert "$GUARDIAN_NUMBER")" 2>&1) && exit
  case $message in
    *guardian_drill*) through_service -c 'create table guardian_drill (n bigint primary key)' || true;;
    *) if is_refusal "$message"; then choose_login through_service -c || true; fi;;
  esac
  fail "$message";;
drill.session)
  # The client ends at its first error, because its server may have become a standby.
  while read -r number; do printf '%s\n' "$(insert "$number");" "\\echo $number"; done | { through_service -v ON_ERROR_STOP=1 || true; echo; };;
drill.list) sql 'select n from guardian_drill';;
drill.fill)
  through_service -c "create table if not exists guardian_filler (content text);
    insert into guardian_filler select repeat('x', 500) from generate_series(1, 2000::bigint * $GUARDIAN_MEGABYTES)";;
esac
