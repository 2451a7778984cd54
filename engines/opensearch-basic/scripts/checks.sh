# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # The client shares its variables with this file, and awk reads the quoted programs.
# The checks, which both their own scripts and the monitor run. Those scripts say what each one means.

print_role() {
  ask GET '_cat/cluster_manager?h=node&local=true' || fail "$problem."
  if [ "${answer//[[:space:]]/}" = "$node" ]; then echo manager; else echo member; fi
}

check_writes() {
  seconds=3
  ask GET '_cluster/state/blocks?local=true' || fail "$problem."
  case $answer in
    *'"no cluster-manager"'* | *'"no master"'*) fail "OpenSearch has no cluster manager, because $node does not reach a majority of the voting nodes.";;
    *flood-stage*) fail "Indexes are read-only, because a disk is above the flood-stage watermark. Free some space, or grow the volumes.";;
    *'"cluster read-only'*) fail "The cluster is read-only. Remove the setting cluster.blocks.read_only.";;
  esac
  ask GET '_cluster/health?local=true' || fail "$problem."
  [ "$(value status)" != red ] || fail "The cluster is red: no node has some primary shards. GET _cluster/allocation/explain says why."
}

print_metric() {
  ask GET '_cluster/health?local=true' || fail "$problem."
  case $GUARDIAN_HOOK in
    metrics.opensearch_unassigned_shards) value unassigned_shards;;
    metrics.opensearch_nodes) value number_of_nodes;;
    *) fail "This script has no value for $GUARDIAN_HOOK.";;
  esac
}

print_identity() {
  ask GET '?filter_path=cluster_uuid&pretty=false' || fail "$problem."
  uuid=$(value cluster_uuid)
  [ "$uuid" = _na_ ] || echo "$uuid"
}
