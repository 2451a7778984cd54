#!/bin/bash
# Prints the value of the cluster's health that belongs to the metric.
set -eu
. ./client.sh
connect || fail "$problem."
ask GET '_cluster/health?local=true' || fail "$problem."
case $GUARDIAN_HOOK in
  metrics.opensearch_unassigned_shards) value unassigned_shards;;
  metrics.opensearch_nodes) value number_of_nodes;;
  *) fail "This script has no value for $GUARDIAN_HOOK.";;
esac
