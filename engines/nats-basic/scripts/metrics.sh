#!/bin/sh
# Prints the value of the page varz that belongs to the metric.
set -eu
. ./client.sh
. ./checks.sh

print_metric
