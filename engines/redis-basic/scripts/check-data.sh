#!/bin/sh
# Keeps Redis from starting while a restore has moved only some of its files, and finds out whether it has any. It changes nothing.
. ../../shared/old-data.sh

. ../../shared/half-swapped.sh

# The configuration can give the files any name, so their first bytes count too.
is_database() {
  for file in "$1"/*; do
    [ -f "$file" ] || continue
    case $file in *.rdb | *.aof | *.manifest) return 0;; esac
    [ -r "$file" ] || return 0
    read -r first_line < "$file"
    case $first_line in REDIS0* | VALKEY0* | '*'[0-9]*) return 0;; esac
  done
  return 1
}

refuse_any_half_swapped
{ [ -n "${GUARDIAN_FOLDER:-}" ] && is_database "$GUARDIAN_FOLDER"; } || end_if_empty
exit 0
