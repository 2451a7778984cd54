#!/bin/sh
# Reports what would keep this member from coming back after a restart.
set -eu
. ./client.sh
. ../../shared/findings.sh
. ../../shared/address.sh
. ../../shared/stop-signal.sh
. ./storage.sh

# A single member starts under any address, but the others would look for it at the old one.
report_member_name() {
  address=$(own_address)
  members=$(ask member list 2> /dev/null) || return 0
  [ -n "$address" ] && [ "$(echo "$members" | grep -c .)" -gt 1 ] || return 0
  if echo "$members" | awk -F', ' '{ print $4 }' | grep -qF "//$address:"; then
    error "The peer URL of this member has $address, the IP address of its pod, so the others would not find the next pod. Give it a DNS name with \`etcdctl member update\`. [named-by-address]"
  fi
}

find_server || exit 0
check_folders
report_stop_signal etcd
report_member_name
