#!/bin/sh
# Transfers the leadership to a voting member in a ready pod. Raft completes a transfer only when the new leader has the whole log.
set -eu
. ./client.sh

# Prints the ids of those members. A member belongs to a pod by its name or by its peer URL.
successors() {
  for peer in $GUARDIAN_READY_PEERS; do
    echo "$members" | awk -F', ' -v pod="${peer%%.*}" '$6 != "true" && ($3 == pod || $4 ~ ":.." pod "[.:]") { print $1 }'
  done
}

require_server
read_status || fail "etcd does not answer at $endpoint: $(reason "$status")"
is_leader || exit 0
members=$(ask member list)
if [ "$(echo "$members" | grep -c .)" = 1 ]; then
  echo "$GUARDIAN_POD is the only member, and stays the leader."
  exit 0
fi
for successor in $(successors); do
  if ask move-leader "$successor"; then exit 0; fi
done
fail "No voting member in a ready pod has taken the leadership from $GUARDIAN_POD. See their state: etcdctl endpoint status --cluster"
