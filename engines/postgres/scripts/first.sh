#!/bin/sh
# Has PostgreSQL start as the primary. A replica begins a new timeline for that, because another primary may be left out.
set -eu
if [ -e "$PGDATA/standby.signal" ]; then
  echo "restore_command = 'false'" >> "$PGDATA/postgresql.auto.conf"
  mv "$PGDATA/standby.signal" "$PGDATA/recovery.signal"
fi
touch "$PGDATA.first"
