#!/bin/bash
# Prints the mode of the server, such as `follower`. The leader adds its epoch, which grows with each election: `leader 3`.
set -eu
. ./client.sh

status=$(server_status)
mode=$(status_field Mode "$status")
case $mode in
  "") fail "ZooKeeper serves no clients in $GUARDIAN_POD, because it has not synchronized with a leader.";;
  # The epoch is the upper half of a transaction id.
  leader) echo "leader $(($(status_field Zxid "$status") >> 32))";;
  *) echo "$mode";;
esac
