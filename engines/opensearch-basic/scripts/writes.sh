#!/bin/bash
# Checks what makes OpenSearch refuse writes. It writes nothing, so that no index appears in the user's cluster.
set -eu
. ./client.sh
seconds=3
connect || fail "$problem."
ask GET '_cluster/state/blocks?local=true' || fail "$problem."
case $answer in
  *'"no cluster-manager"'* | *'"no master"'*) fail "OpenSearch has no cluster manager, because $node does not reach a majority of the voting nodes.";;
  *flood-stage*) fail "Indexes are read-only, because a disk is above the flood-stage watermark. Free some space, or grow the volumes.";;
  *'"cluster read-only'*) fail "The cluster is read-only. Remove the setting cluster.blocks.read_only.";;
esac
ask GET '_cluster/health?local=true' || fail "$problem."
[ "$(value status)" != red ] || fail "The cluster is red: no node has some primary shards. GET _cluster/allocation/explain says why."
