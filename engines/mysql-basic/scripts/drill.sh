#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database.
set -eu
. ./client.sh

. ./drill-clients.sh

if [ "$GUARDIAN_HOOK" = drill.list ]; then list_numbers; fi
