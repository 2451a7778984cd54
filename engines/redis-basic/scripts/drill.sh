#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database.
set -eu
. ../../redis/scripts/client.sh

# A Service may lead to a replica, which then names its primary.
find_primary() {
  host=$GUARDIAN_HOST port=$REDIS_PORT
  # shellcheck disable=SC2046,SC2086 # The reply has one word on each line.
  set -- $(timeout 2 $REDIS_CLI -h "$host" role)
  if [ "${1:-}" = slave ]; then host=$2 port=$3; fi
}

. ./drill-commands.sh
