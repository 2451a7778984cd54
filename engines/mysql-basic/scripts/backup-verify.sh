#!/bin/sh
# The task verify.
set -eu
export LC_ALL=C
. ./client.sh

. ./replication.sh

. ../../shared/backup.sh

. ./catalogue.sh

verify() {
  require_finished_load
  checks=$(run_generated "select concat('check table ', $TABLE, ';') $TABLES")
  damage=$(lines "$checks" | awk -F '\t' 'tolower($3) == "error" { print $1 ": " $4; exit }')
  [ -z "$damage" ] || fail "The database is damaged: $damage"
  counts=$(run_generated "select concat('select count(*) from ', $TABLE, ';') $TABLES")
  rows=$(echo "$counts" | awk '{ sum += $1 } END { printf "%.0f", sum }')
  report_content "$rows" "$rows rows in $(echo "$counts" | grep -c .) tables"
}

connect
run_verify
