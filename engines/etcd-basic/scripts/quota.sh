#!/bin/sh
# Prints the metric etcd_quota_used_ratio. The default quota is 2 GiB, and a negative one means that there is no limit.
set -eu
. ./client.sh
. ./checks.sh

print_metric
