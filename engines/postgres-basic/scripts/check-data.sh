#!/bin/sh
# Keeps PostgreSQL from starting on the data of another major version, or empty beside its old data. It changes nothing.
. ../../shared/old-data.sh

is_database() { [ -s "$1/PG_VERSION" ] && [ -e "$1/global/pg_control" ]; }

# Some images have several versions, and choose or upgrade by themselves.
has_programs_of() {
  for programs in "/usr/lib/postgresql/$1" "/usr/pgsql-$1" "/usr/local-pg$1" "/usr/libexec/postgresql$1"; do
    [ ! -d "$programs" ] || return 0
  done
  [ -n "${POSTGRESQL_UPGRADE:-}" ]
}

folder=${GUARDIAN_FOLDER:-${PGDATA:-}}
[ -n "$folder" ] || exit 0
server=$(postgres --version 2> /dev/null | sed -n 's/^postgres (PostgreSQL) \([0-9][0-9]\).*/\1/p')

if is_database "$folder"; then
  stored=$(cat "$folder/PG_VERSION") || exit 0
  if [ -n "$server" ] && [ "$stored" != "$server" ] && ! has_programs_of "$stored"; then
    stop "PostgreSQL $server cannot open the data of PostgreSQL $stored in $folder."
  fi
# Patroni moves a broken copy aside before it makes a new one, and never creates a second database for its cluster.
elif ! command -v patroni > /dev/null && would_start_beside_old_data "$folder"; then
  # A start script may choose another folder than that of the image, and has then passed it to the server.
  if [ -z "${GUARDIAN_FOLDER:-}" ] && [ "$(cat "$other/PG_VERSION")" = "$server" ] && grep -qs '"-D"' "$other/postmaster.opts"; then exit 0; fi
  stop_for_old_data PostgreSQL "$folder"
fi
exit 0
