#!/bin/sh
# Runs in the first pod after a restore. It says where the server has its data, and which restore has written that. It needs no login.
set -eu
. ../scripts/server.sh

find_server || exit 0
echo "folder $data_directory"
echo "restore $(head -n 1 "$data_directory/guardian-restored" 2> /dev/null || true)"
