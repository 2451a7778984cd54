# shellcheck shell=sh
# The slots of a Redis Cluster. With `cluster-require-full-coverage no`, its state stays `ok` while a whole shard is lost.

# Prints an error unless every slot has a working primary. A cluster without any slots has not been created yet.
report_unserved_slots() {
  _cluster=$(cli cluster info 2> /dev/null) || return 0
  case $(field cluster_slots_assigned "$_cluster"):$(field cluster_slots_ok "$_cluster") in 0:* | :* | *:16384) return 0;; esac
  echo "error: Some slots of Redis Cluster have no working primary, so their keys cannot be read or written. CLUSTER NODES shows the failed" \
    "node. Bring its pod back on its volume, or run CLUSTER FAILOVER TAKEOVER in one of its replicas. [slots-not-served]"
}

# Prints the lines of `inspect`. The slots of a node follow the eighth field of its line.
report_slots() {
  echo 'primaries: several'
  cli cluster nodes 2> /dev/null | awk '$3 ~ "myself,master" && NF > 8 { print "shard: it is the primary of slots of Redis Cluster" }'
  report_unserved_slots
}
