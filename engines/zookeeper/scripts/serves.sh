#!/bin/bash
# Prints the metric zookeeper_serves. A server that does not answer has no value.
set -eu
. ./client.sh

status=$(server_status)
if is_in_quorum "$status"; then echo 1; else echo 0; fi
