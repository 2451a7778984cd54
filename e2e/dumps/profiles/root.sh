#!/bin/bash
# Builds a root file system with Debian 13, PostgreSQL 17, MariaDB 11.8 and Redis 8.0 if it is missing, and prints its directory.
# shellcheck disable=SC2154 # env.sh and archive.sh set the variables.
set -euo pipefail
dumps=$(dirname "$0")/..
for library in ../cluster/env ../cluster/archive debian; do
  # shellcheck source=/dev/null
  . "$dumps/$library.sh"
done

directory=$CLUSTER_CACHE/dumps-profiles-$(cat "$0" "$dumps/debian.sh" | digest)
(
  into "$directory" 1500
  debian_root "$T/root" busybox-static gawk mariadb-server postgresql-17 redis-server
  rm -rf "$T"/root/usr/lib/*/lib{LLVM,z3}* "$T"/root/etc/{mysql,redis}
  printf '%s\n' root:x:0:0::/root:/bin/sh database:x:999:999::/tmp:/bin/sh > "$T/root/etc/passwd"
  printf '%s\n' root:x:0: database:x:999: > "$T/root/etc/group"
  mv "$T/root" "$directory"
) >&2
echo "$directory"
