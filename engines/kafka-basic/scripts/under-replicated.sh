#!/bin/bash
# Prints the metric kafka_under_replicated_partitions.
set -euo pipefail
. ./client.sh
. ./checks.sh

print_metric
