#!/bin/sh
# The tasks dump, load, verify and inventory. A dump has the keys and values of one revision, each as a request for `etcdctl txn`. Unlike a snapshot
# file, that can be streamed, and loaded into a running cluster. It has no history, no users and roles, and no keys with a lease.
# etcd's own image has no shell at the usual path, so awk cannot start commands: only the script makes pipes.
set -eu
. ./client.sh

. ../../shared/backup.sh

. ./keys.sh

. ./dump.sh

. ./load.sh

verify() {
  require_totals
  require_finished_load
  alarms=$(ask alarm list)
  [ -z "$alarms" ] || fail "The database is damaged or full: $alarms"
  print_requests put "$revision" > /dev/null
  report_content "$keys" "$keys keys"
}

# etcd has no databases, and its cluster ID is no identity of the data: an empty cluster with the same peer URLs gets the same one.
# The size of etcd's file includes the history, and falls with each compaction. So the size is the number of keys times a nominal size.
inventory() {
  require_totals
  read_status || fail "The status of etcd in $GUARDIAN_POD cannot be read: $(reason "$status")"
  printf 'version\t%s\n' "$(field Version | tr -d '"')"
  printf 'database\t\t%s\t%s\n' "$((keys * 1024))" "$keys"
}

require_server
export ETCDCTL_COMMAND_TIMEOUT=30s
run_task
