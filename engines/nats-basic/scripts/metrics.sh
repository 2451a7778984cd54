#!/bin/sh
# Prints the value of the page varz that belongs to the metric.
set -eu
. ./client.sh
case $GUARDIAN_HOOK in
metrics.nats_connections) key=connections;;
metrics.nats_slow_consumers_total) key=slow_consumers;;
metrics.nats_jetstream_storage_bytes) key=storage;;
*) fail "This script has no value for $GUARDIAN_HOOK";;
esac
read_state
number=$(value $key "$varz")
echo "${number:-0}"
