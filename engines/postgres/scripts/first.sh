#!/bin/sh
# Has PostgreSQL start as the primary after all pods were lost. A standby begins a new timeline for that.
set -eu
. ./client.sh
. ./data.sh
. ../../postgres-basic/scripts/brake.sh
if ! has_data; then
  if [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = new/new ]; then exit 0; fi
  fail_for_missing_data
fi
prepare_reserve "$PGDATA"
if is_standby; then
  echo "restore_command = 'false'" >> "$PGDATA/postgresql.auto.conf"
  mv "$PGDATA/standby.signal" "$PGDATA/recovery.signal"
fi
touch "$aside.first"
