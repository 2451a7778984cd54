#!/bin/sh
# Prints `follower` or `learner`. The leader adds its Raft term, which grows with each election: `leader 3`.
set -eu
. ./client.sh
. ./checks.sh

print_role
