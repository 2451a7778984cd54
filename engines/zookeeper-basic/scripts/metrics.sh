#!/bin/bash
# Prints the metrics. A server that does not answer has no values.
set -eu
. ./client.sh
. ./checks.sh

print_metric
