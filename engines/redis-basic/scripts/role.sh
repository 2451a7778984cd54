#!/bin/sh
# Prints `primary` or `replica`. Redis Cluster has one primary for each shard.
set -eu
. ../../redis/scripts/client.sh
info=$(cli info replication)
case $info in *role:master*) echo primary;; *role:slave*) echo replica;; *) fail "Redis does not tell its role: $info";; esac
