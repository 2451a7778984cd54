#!/bin/sh
# Prints the database's identifier, and a number that combines its timeline and the end of its WAL.
set -eu
. ./client.sh
. ./data.sh
recover_data_directory
if data_is_missing; then fail_for_missing_data; fi
if ! has_data; then
  echo none
  exit 0
fi
require_same_major_version
cd "$PGDATA/pg_wal"
# shellcheck disable=SC2010 # The names are hexadecimal numbers.
segments=$(ls | grep -xE '[0-9A-F]{24}')
timeline=$(echo "$segments" | cut -c1-8 | sort | tail -n 1)
segments=$(echo "$segments" | grep "^$timeline")
first=$(control_value "Latest checkpoint's REDO WAL file")
case $first in "$timeline"*) ;; *) first=$(echo "$segments" | head -n 1);; esac
# pg_waldump reads up to the last complete record, and complains about what follows.
end=$(pg_waldump "$first" "$(echo "$segments" | tail -n 1)" 2> /dev/null | tail -n 1 |
  sed -n 's,.* lsn: \([0-9A-F]*\)/\([0-9A-F]*\).*,0x\1 << 32 | 0x\2,p')
[ -n "$end" ] || fail "pg_waldump finds no record in $PGDATA/pg_wal/$first"
# shellcheck disable=SC2004 # The variable holds an expression.
echo "$(control_value 'Database system identifier') $((0x$timeline << 48 | $end))"
