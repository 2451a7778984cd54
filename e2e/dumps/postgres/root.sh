#!/bin/bash
# root.sh KIND: builds the root file system of a PostgreSQL server if it is missing, and prints its directory.
#
#   13 to 18     that version from conda-forge, with BusyBox, like the official image on Alpine
#   extensions   Debian 13 with PostgreSQL 17, several extensions and Django, like the images that are based on the official one
# shellcheck disable=SC2154 # env.sh and archive.sh set the variables.
set -euo pipefail
for library in env archive; do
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

# The packages come from this machine's mirror, and are only unpacked.
from_debian() {
  local root=$1 state=$T/apt apt=(apt-get) mirror option package
  # shellcheck disable=SC2016 # apt expands it.
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Created-By: Packages' | sed -n 1p)
  [ -n "$mirror" ] || die "apt knows no mirror of Debian: run apt-get update"
  mkdir -p "$root" "$state"/{lists,archives}/partial
  touch "$state/status"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" > "$state/sources.list"
  for option in APT::Sandbox::User=root Dir::{State,Cache}="$state" Dir::State::status="$state/status" Dir::Etc::Source{List="$state/sources.list",Parts=-}; do
    apt+=(-o "$option")
  done
  { "${apt[@]}" update && "${apt[@]}" install --yes --download-only --no-install-recommends base-files bash coreutils dash grep libc-bin mawk sed \
    postgresql-17{,-postgis-3,-timescaledb,-repmgr,-cron,-pgvector,-partman} python3-{django,django-allauth,psycopg}; } > "$T/log" 2>&1 || die "$(cat "$T/log")"
  for package in "$state"/archives/*.deb; do dpkg-deb --extract "$package" "$root"; done
  rm -rf "$root"/usr/share/{doc,info,locale,man} "$root"/usr/lib/postgresql/17/lib/{bitcode,llvmjit*}
  # The installation of the packages would make these links.
  ln -s mawk "$root/usr/bin/awk"
  for package in "$root"/usr/share/postgresql/17/extension/*-3.control; do ln -sf "${package##*/}" "${package%-3.control}.control"; done
  for package in blas/libblas lapack/liblapack; do ln -sf "$package.so.3" "$root/usr/lib/x86_64-linux-gnu/"; done
}

directory=$CLUSTER_CACHE/dumps-postgres-$1-$(cat "$0" "$HERE/archive.sh" | digest)
(
  into "$directory" 2500
  if [ "$1" = extensions ]; then from_debian "$T/root"; else from_conda_forge "$T/root" "$1"; fi
  echo 'postgres:x:999:999::/tmp:/bin/sh' > "$T/root/etc/passwd"
  echo 'postgres:x:999:' > "$T/root/etc/group"
  mv "$T/root" "$directory"
) >&2
echo "$directory"
