#!/bin/sh
# Prints the metric that GUARDIAN_HOOK names.
set -eu
. ./status.sh

read_status || fail "$status"
case $GUARDIAN_HOOK in
*cluster_size) field wsrep_cluster_size;;
*receive_queue) field wsrep_local_recv_queue;;
esac
