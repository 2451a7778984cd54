#!/bin/sh
# rescue.sh FOLDER prints the names of the files in the log of a data directory, and its newest timeline.
# rescue.sh FOLDER SEGMENT... prints these files. Neither needs a server or a control file.
set -eu
folder=$1
shift
[ -e "$folder" ] || folder=${PGDATA:-$folder}
# An empty volume has no log. A folder that may not be read is an error.
[ -e "$folder" ] || exit 0
cd "$folder"
[ -e pg_wal ] || [ -L pg_wal ] || exit 0
cd pg_wal
[ $# = 0 ] || exec cat "$@"

newest=00000001
for name in *; do
  case $name in
    ????????.history) newest=${name%.*};;
    ????????????????????????)
      echo "file $name"
      # The first page of a segment has its position in the log, unless the file is only prepared for later.
      echo "begins $name $(od -An -tu8 -j8 -N8 "$name" 2> /dev/null | tr -d ' ')";;
  esac
done
echo "timeline $((0x$newest))"
# This pod does not get the programs of inject.shell, so the script does without sed.
[ ! -e "$newest.history" ] || while IFS='' read -r line || [ -n "$line" ]; do printf 'history %s\n' "$line"; done < "$newest.history"
