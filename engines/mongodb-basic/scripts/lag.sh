#!/bin/bash
# Prints the metric mongodb_replication_lag_seconds.
set -eu
. ./client.sh
. ./checks.sh

print_lag
