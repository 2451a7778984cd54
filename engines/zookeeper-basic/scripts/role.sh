#!/bin/bash
# Prints `follower` or `observer`. The leader adds its epoch, which grows with each election: `leader 3`. A standalone server counts as a leader.
set -eu
. ./client.sh
. ./checks.sh

print_role
