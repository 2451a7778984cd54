#!/bin/bash
# Prints `follower` or `observer`. The leader adds its epoch, which grows with each election: `leader 3`. A standalone server counts as a leader.
set -eu
. ./client.sh

require_status
mode=$(field Mode)
case $mode in
  "") fail "ZooKeeper serves no clients in $GUARDIAN_POD, because it has not synchronized with a leader.";;
  standalone) echo leader;;
  # The epoch is the upper half of a transaction id.
  leader) echo "leader $(($(field Zxid) >> 32))";;
  *) echo "$mode";;
esac
