#!/bin/sh
# The name of the database, and a number from its timeline and the end of its log.
set -eu
if [ ! -d "$PGDATA" ] || [ -e "$PGDATA.half" ]; then
  echo none
  exit 0
fi
control=$(pg_controldata)
cd "$PGDATA/pg_wal"
# shellcheck disable=SC2010 # WAL files have plain names.
files=$(ls | grep -xE '[0-9A-F]{24}')
timeline=$(echo "$files" | cut -c1-8 | sort | tail -n 1)
files=$(echo "$files" | grep "^$timeline")
from=$(echo "$control" | sed -n "s/^Latest checkpoint's REDO WAL file: *//p")
case $from in "$timeline"*) ;; *) from=$(echo "$files" | head -n 1);; esac
# It reads up to the last whole record, and complains about what follows. Without the last file, it would only read the first one.
end=$(pg_waldump "$from" "$(echo "$files" | tail -n 1)" 2> /dev/null | tail -n 1 | sed -n 's,.* lsn: \([0-9A-F]*\)/\([0-9A-F]*\).*,0x\1 << 32 | 0x\2,p')
echo "$(echo "$control" | sed -n 's/^Database system identifier: *//p') $((0x$timeline << 48 | ${end:?no record in $from}))"
