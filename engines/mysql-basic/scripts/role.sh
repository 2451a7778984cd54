#!/bin/sh
# Prints `replica` if this server has a source or is read-only, and otherwise `primary`.
set -eu
. ./client.sh

. ./replication.sh

read_replica_status
if [ -n "$status" ] || is_read_only; then echo replica; else echo primary; fi
