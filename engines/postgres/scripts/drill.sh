#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database. The clients have a role without other
# rights, whose password is the name of the drill's namespace.
set -eu
. ./login.sh
export PGDATABASE=postgres PGCONNECT_TIMEOUT=2
as_client() { PGUSER=guardian_drill PGPASSWORD=$GUARDIAN_NAMESPACE psql -h "$GUARDIAN_HOST" -XAtq "$@"; }
# A number that is sent again is written again, so that its commit waits for the standbys, too.
insert() { echo "insert into guardian_drill values ($1) on conflict (n) do update set n = excluded.n"; }

case $GUARDIAN_HOOK in
drill.write)
  error=$(as_client -c "$(insert "$GUARDIAN_NUMBER")" 2>&1) && exit
  case $error in *guardian_drill*)
    psql -h "$GUARDIAN_HOST" -XAtqc "create role guardian_drill login password '$GUARDIAN_NAMESPACE';
      create table guardian_drill (n bigint primary key); grant all on guardian_drill to guardian_drill" || true;;
  esac
  echo "$error" >&2
  exit 1;;
drill.session)
  # Some drivers begin each transaction with READ WRITE, which overrides default_transaction_read_only.
  while read -r number; do
    printf '%s\n' "begin read write \\; $(insert "$number") \\; commit;" '\if :ERROR' '\echo :LAST_ERROR_MESSAGE' 'rollback;' '\else' "\\echo $number" '\endif'
  done | { as_client || true; echo; };;
drill.list) exec psql -XAtqc 'select n from guardian_drill';;
drill.fill)
  exec psql -h "$GUARDIAN_HOST" -XAtqc "create table if not exists guardian_filler (content text);
    insert into guardian_filler select repeat('x', 500) from generate_series(1, 2000::bigint * $GUARDIAN_MEGABYTES)";;
esac
