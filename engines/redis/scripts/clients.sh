#!/bin/sh
# Prints a number. INFO ends its lines with a carriage return.
set -eu
. ./client.sh
info=$($REDIS_CLI info clients)
echo "$info" | awk -F'[:\r]' '$1 == "connected_clients" {print $2}'
