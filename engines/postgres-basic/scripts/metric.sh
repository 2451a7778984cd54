#!/bin/sh
# Prints the metric that GUARDIAN_HOOK names.
set -eu
. ./client.sh

. ./queries.sh

case $GUARDIAN_HOOK in
*follows) sql "$FOLLOWS";;
*lag_bytes) sql "$REPLAY_LAG";;
*ratio) sql "$CONNECTIONS";;
esac
