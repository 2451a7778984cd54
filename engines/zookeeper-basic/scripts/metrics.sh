#!/bin/bash
# Prints the metrics. A server that does not answer has no values.
set -eu
. ./client.sh

require_status
case $GUARDIAN_HOOK in
  *_serves) if serves; then echo 1; else echo 0; fi;;
  *) field Outstanding | grep . || fail "ZooKeeper serves no clients in $GUARDIAN_POD.";;
esac
