#!/bin/sh
# Prints the value that belongs to the metric. The index is 0 in a sealed server, and without Raft.
set -eu
. ./client.sh
read_state || fail "$NO_ANSWER"
case $GUARDIAN_HOOK:$role in
metrics.openbao_sealed:sealed) echo 1;;
metrics.openbao_sealed:*) echo 0;;
metrics.openbao_raft_applied_index:*) index=$(value raft_applied_index "$state"); echo "${index:-0}";;
*) fail "This script has no value for $GUARDIAN_HOOK";;
esac
