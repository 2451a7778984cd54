#!/bin/sh
# Keeps PostgreSQL from starting on the data of another major version, or empty beside its old data. It changes nothing,
# unless it has to release the reserve of a full volume.
. ../../shared/old-data.sh

. ../../shared/half-swapped.sh

. ./brake.sh

is_database() { [ -s "$1/PG_VERSION" ] && [ -e "$1/global/pg_control" ]; }

# Some images have several versions, and choose or upgrade by themselves.
has_programs_of() {
  for programs in "/usr/lib/postgresql/$1" "/usr/pgsql-$1" "/usr/local-pg$1" "/usr/libexec/postgresql$1"; do
    [ ! -d "$programs" ] || return 0
  done
  [ -n "${POSTGRESQL_UPGRADE:-}" ]
}

# Bitnami's image keeps postgresql.conf outside of the data, and the official one looks for it there, unless an argument names a mounted file.
lacks_configuration() {
  [ ! -e "$1/postgresql.conf" ] && [ ! -d /opt/bitnami ] && grep -qs /opt/bitnami/ "$1/postmaster.opts" && command -v docker-entrypoint.sh > /dev/null &&
    [ -r /proc/self/mountinfo ] || return 1
  while read -r _ _ _ _ point _; do
    for file in "$point" "$point"/*.conf; do
      case $file in */resolv.conf) ;; *.conf) [ ! -f "$file" ] || return 1;; esac
    done
  done < /proc/self/mountinfo
}

# Sets `image_folder`. The images of sclorg and Bitnami set PGDATA only in their start scripts.
find_image_folder() {
  image_folder=${PGDATA:-}
  [ -z "$image_folder" ] || return 0
  if command -v run-postgresql > /dev/null; then
    # That script moves a database from the root of the volume into userdata.
    image_folder=/var/lib/pgsql/data
    is_database $image_folder || image_folder=$image_folder/userdata
  elif [ -d /opt/bitnami/postgresql ]; then
    image_folder=${POSTGRESQL_DATA_DIR:-${POSTGRESQL_VOLUME_DIR:-/bitnami/postgresql}/data}
  fi
}

# Succeeds if the database in `other` was last opened by a program that this image lacks. In the folder of the official image, another
# version or an unknown program is enough.
is_from_another_image() {
  [ "$other" != /var/lib/postgresql/data ] || { [ -r "$other/postmaster.opts" ] && [ "$(cat "$other/PG_VERSION")" = "$server" ]; } || return 0
  { read -r last_program _ < "$other/postmaster.opts"; } 2> /dev/null && [ ! -e "$last_program" ]
}

# A start script may choose another folder than that of the image. It passes that to the server, or exports it, which leaves no trace.
may_be_chosen_by_script() {
  [ -z "${GUARDIAN_FOLDER:-}" ] || return 1
  case $(cat "$other/PG_VERSION"):$(cat "$other/postmaster.opts" 2> /dev/null) in "$server":*'"-D"'*) return 0;; esac
  is_container_storage && ! is_from_another_image
}

find_image_folder
folder=${GUARDIAN_FOLDER:-$image_folder}
[ -n "$folder" ] || exit 0
refuse_half_swapped "$folder"
# A move to a hardened image needs this check most, so it does without sed and grep.
server=$(postgres --version 2> /dev/null)
case $server in
  'postgres (PostgreSQL) '[0-9][0-9]*) server=${server#*) }; server=${server%%[!0-9]*};;
  *) server=''; echo 'Warning: The version of the data was not checked, because the program postgres does not tell its own.' >&2;;
esac

if is_database "$folder"; then
  stored=$(cat "$folder/PG_VERSION") || exit 0
  if [ -n "$server" ] && [ "$stored" != "$server" ] && ! has_programs_of "$stored"; then
    stop "PostgreSQL $server cannot open the data of PostgreSQL $stored in $folder."
  elif lacks_configuration "$folder"; then
    stop "The data in $folder comes from Bitnami's image, and lacks postgresql.conf and pg_hba.conf, which this image needs. Copy both files there, or mount them and name them in the arguments config_file and hba_file."
  fi
# Patroni moves a broken copy aside before it makes a new one, and never creates a second database for its cluster.
elif ! command -v patroni > /dev/null && would_start_beside_old_data "$folder"; then
  if may_be_chosen_by_script; then exit 0; fi
  stop_for_old_data PostgreSQL "$folder"
fi
prepare_reserve "$folder"
is_database "$folder" || command -v patroni > /dev/null || end_if_empty
exit 0
