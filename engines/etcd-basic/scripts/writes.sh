#!/bin/sh
# Succeeds if the cluster accepts writes through this member. etcd commits the request for its alarms through Raft like a write, so an answer proves
# that a leader and a majority store log entries. It changes no key and no revision.
set -eu
. ./client.sh

require_server
if ! alarms=$(ask alarm list 2>&1); then
  if is_refusal "$alarms"; then fail "etcd rejects the hooks at $endpoint: $(reason "$alarms"). $login_advice"; fi
  fail "etcd has not committed a request of $GUARDIAN_POD ($(reason "$alarms")). Check that a majority of the members runs:" \
    "kubectl get pods -n $GUARDIAN_NAMESPACE"
fi

case $alarms in
  *NOSPACE*) fail "etcd has reached its space quota (alarm NOSPACE). Free space with etcdctl compact and etcdctl defrag, and then run: etcdctl alarm disarm";;
  *CORRUPT*) fail "etcd refuses writes, because the data of a member differs (alarm CORRUPT). Find that member with: etcdctl alarm list";;
esac
