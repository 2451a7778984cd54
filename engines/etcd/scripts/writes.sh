#!/bin/sh
# Succeeds if the cluster accepts writes through this member. etcd commits the request for its alarms through Raft like a write, so an answer proves
# that a leader and a majority store log entries. It changes no key and no revision. It does not prove that a client has the permission to write.
set -eu
. ./client.sh

export ETCDCTL_DIAL_TIMEOUT=1s ETCDCTL_COMMAND_TIMEOUT=3s

if ! alarms=$(ask_local alarm list); then
  leader=$(knows_a_leader) || fail "etcd does not answer in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
  if [ "$leader" = 0 ]; then
    fail "etcd has no quorum: $GUARDIAN_POD knows no leader. Bring back the members that are down: kubectl get pods -n $GUARDIAN_NAMESPACE"
  fi
  fail "etcd knows a leader, but has not committed a request of $GUARDIAN_POD: it is still a learner, or its disk or network is slow. See: etcdctl endpoint status --cluster"
fi

case $alarms in
  *NOSPACE*) fail "etcd has reached its space quota (alarm NOSPACE). Free space with etcdctl compact and etcdctl defrag, and then run: etcdctl alarm disarm";;
  *CORRUPT*) fail "etcd refuses writes, because the data of a member differs (alarm CORRUPT). Find that member with: etcdctl alarm list";;
esac
