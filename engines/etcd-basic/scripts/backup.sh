#!/bin/sh
# The tasks dump, load and verify. A dump has the keys and values of one revision, each as a request for `etcdctl txn`. Unlike a snapshot
# file, that can be streamed, and loaded into a running cluster. It has no history, no users and roles, and no keys with a lease.
set -eu
. ./client.sh

. ../../shared/backup.sh

# Keys are written as quoted strings of Go, as etcdctl prints and reads them. This is the lowest one.
FIRST_KEY='"\x00"'
KEYS_PER_PAGE=200

# Sets `revision` and `keys` with a linearizable read, which a member answers only if it has all that is committed.
read_totals() {
  status=$(ask get '' --from-key --keys-only --limit 1 -w fields 2>&1 < /dev/null) || return 1
  revision=$(field Revision) keys=$(field Count)
}

require_totals() { read_totals || fail "etcd in $GUARDIAN_POD cannot be read: $(reason "$status")"; }

# read_page KEY writes the requests for the keys from KEY on to descriptor 3. It prints the key at which the next page begins, or `end`.
# A transaction is used because it accepts any bytes in a key.
read_page() {
  printf '\nget --from-key --rev=%s --limit=%s -- %s\n\n\n' "$revision" "$KEYS_PER_PAGE" "$1" | ask txn -w fields | awk '
    BEGIN { output = "cat >&3" }
    { colon = index($0, " : "); name = substr($0, 2, colon - 3); text = substr($0, colon + 3) }
    name == "Key" { key = text }
    name == "Value" { value = text }
    name == "Lease" && text == "0" { print "put -- " key " " value | output; has_printed = 1 }
    name == "More" { more = text }
    END {
      if (more == "" || has_printed && close(output) != 0) exit 1
      print (more == "true" ? substr(key, 1, length(key) - 1) "\\x00\"" : "end")
    }'
}

print_keys() {
  next_key=$FIRST_KEY
  until [ "$next_key" = end ]; do
    next_key=$(read_page "$next_key") || fail "The keys of revision $revision cannot be read. If it was compacted meanwhile, raise the retention."
  done 3>&1
}

dump() {
  if ! read_totals; then
    if is_refusal "$status"; then fail "etcd refuses the login. $login_advice"; fi
    decline "$(reason "$status")"
  fi
  echo "$HEADER etcd"
  print_keys
  echo "$END_MARK"
}

# By default, etcd accepts 128 requests and 1.5 MiB in one transaction.
load() {
  require_totals
  [ "$keys" = 0 ] || refuse_data "$keys keys"
  read_header etcd
  begin_load
  ETCDCTL_ENDPOINTS=$endpoint awk -v end_mark="$END_MARK" '
    function commit(  command, n) {
      command = "etcdctl txn > /dev/null"
      print "" | command
      for (n = 1; n <= count; n++) print requests[n] | command
      print "\n" | command
      if (close(command) != 0) exit 1
      count = bytes = 0
    }
    $0 == end_mark { commit(); is_complete = 1; exit }
    count == 100 || bytes + length($0) > 1000000 { commit() }
    { requests[++count] = $0; bytes += length($0) }
    END { exit !is_complete }' || fail_load "it is truncated, or etcd has rejected a key"
}

verify() {
  require_totals
  alarms=$(ask alarm list)
  [ -z "$alarms" ] || fail "The database is damaged or full: $alarms"
  print_keys > /dev/null
  report_content "$keys" "$keys keys"
}

require_server
export ETCDCTL_COMMAND_TIMEOUT=30s
run_task
