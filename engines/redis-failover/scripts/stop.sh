#!/bin/sh
# Runs before the server stops. A primary whose pod was deleted without a switchover hands its role to a replica that is up to date, if
# there is one now. Then the server writes a snapshot, also if it has no save points.
set -eu
. ../../redis/scripts/client.sh
. ../../redis/scripts/primary.sh
. ./swap.sh
trap 'cli save' EXIT
[ "$GUARDIAN_REASON" != Shutdown ] || exit 0
[ "$(field role "$(cli info replication)")/$(cli hget guardian primary)" = "master/$GUARDIAN_POD" ] || exit 0
complete_replica_settings
if has_successor; then switch_over; fi
