#!/bin/bash
# root.sh KIND: builds the root file system of a PostgreSQL server if it is missing, and prints its directory.
#
#   13 to 18     that version from conda-forge, with BusyBox, like the official image on Alpine
#   extensions   Debian 13 with PostgreSQL 17, several extensions and Django, like the images that are based on the official one
# shellcheck disable=SC2154 # env.sh and archive.sh set the variables.
set -euo pipefail
for library in env archive ../dumps/debian; do
  # shellcheck source=/dev/null
  . "$(dirname "$0")/../../cluster/$library.sh"
done

from_conda_forge() {
  local root=$1 packages=$T/packages file
  base "$root"
  forge "$packages" "postgresql=$2"
  for file in "$packages"/bin/{postgres,initdb,psql,pgbench,pg_*,{create,drop}{db,user},{cluster,reindex,vacuum}db}; do
    program "$root" "$file" "${file#"$packages"}"
  done
  cp "$packages"/lib/{plpgsql,dict_snowball,libpqwalreceiver,pgoutput,hstore,postgres_fdw,file_fdw,btree_gist,utf8_and_iso8859_1}.so "$root/lib"
  rm -rf "$packages"/share/{doc,info,man,terminfo}
  cp -r "$packages/share" "$root"
  # The server looks for its modules and time zones where the package was installed.
  mkdir -p "$root$T"
  ln -s / "$root$packages"
}

from_debian() {
  local root=$1 package
  debian_root "$root" postgresql-17{,-postgis-3,-timescaledb,-repmgr,-cron,-pgvector,-partman} python3-{django,django-allauth,psycopg}
  # The installation of the packages would make these links.
  for package in "$root"/usr/share/postgresql/17/extension/*-3.control; do ln -sf "${package##*/}" "${package%-3.control}.control"; done
  for package in blas/libblas lapack/liblapack; do ln -sf "$package.so.3" "$root/usr/lib/x86_64-linux-gnu/"; done
}

directory=$CLUSTER_CACHE/dumps-postgres-$1-$(cat "$0" "$HERE/archive.sh" "$HERE/../dumps/debian.sh" | digest)
(
  into "$directory" 2500
  if [ "$1" = extensions ]; then from_debian "$T/root"; else from_conda_forge "$T/root" "$1"; fi
  echo 'postgres:x:999:999::/tmp:/bin/sh' > "$T/root/etc/passwd"
  echo 'postgres:x:999:' > "$T/root/etc/group"
  mv "$T/root" "$directory"
) >&2
echo "$directory"
