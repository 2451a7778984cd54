#!/bin/sh
# Prints the field of INFO that belongs to the metric.
set -eu
. ../../redis/scripts/client.sh
case $GUARDIAN_HOOK in
metrics.redis_connected_clients) section=clients name=connected_clients;;
metrics.redis_memory_used_bytes) section=memory name=used_memory;;
metrics.redis_connected_replicas) section=replication name=connected_slaves;;
*) fail "This script has no value for $GUARDIAN_HOOK";;
esac
info=$(cli info "$section")
field "$name" "$info"
