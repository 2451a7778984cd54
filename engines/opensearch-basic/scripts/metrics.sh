#!/bin/bash
# Prints the value of the cluster's health that belongs to the metric.
set -eu
. ./client.sh
. ./checks.sh

connect || fail "$problem."
print_metric
