#!/bin/bash
# Succeeds if the ensemble accepts writes through this server. It opens a session and closes it again. Both are transactions, which the leader and a
# majority have to log, and they leave no znode. With localSessionsEnabled, this only proves that the server has a leader.
set -eu
. ./client.sh
. ./session.sh

patience=3
require_status
serves || fail "ZooKeeper has no quorum: $GUARDIAN_POD has no leader. Bring back the members that are down: kubectl get pods -n $GUARDIAN_NAMESPACE"
(open_session && close_session) ||
  fail "ZooKeeper has not committed a new session of $GUARDIAN_POD: a majority does not answer, or its disks are slow or full." \
    "Read the log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
