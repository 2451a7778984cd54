#!/bin/sh
# Prints `follower` or `learner`. The leader adds its Raft term, which grows with each election: `leader 3`.
set -eu
. ./client.sh

require_server
read_status || fail "etcd does not answer at $endpoint: $(reason "$status")"
if is_leader; then
  echo "leader $(field RaftTerm)"
elif [ "$(field IsLearner)" = true ]; then
  echo learner
else
  echo follower
fi
