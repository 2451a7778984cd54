#!/bin/sh
# Prints the system identifier, which initdb chooses, and which every standby and physical backup keeps. It needs no login.
set -eu
. ../../postgres/scripts/server.sh

find_server || exit 0
od -An -N8 -td8 "$data_directory/global/pg_control" | tr -d ' '
