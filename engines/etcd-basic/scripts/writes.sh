#!/bin/sh
# Succeeds if the cluster accepts writes through this member. etcd commits the request for its alarms through Raft like a write, so an answer proves
# that a leader and a majority store log entries. It changes no key and no revision.
set -eu
. ./client.sh
. ./checks.sh

check_writes
