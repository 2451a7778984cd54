#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database.
set -eu
# The Service for clients may have only Sentinel's port, so the settings are tried on the headless one.
service=${GUARDIAN_HOST:-} GUARDIAN_HOST=$GUARDIAN_SERVICE
. ../../redis/scripts/client.sh
. ./sentinel.sh

find_primary() {
  find_sentinel "${HOOK_SENTINEL_HOST:-$service}" "$GUARDIAN_SERVICE" || fail "$(why_no_sentinel)"
  group=${masters#name"$NEWLINE"}
  address=$(sentinel get-master-addr-by-name "${group%%"$NEWLINE"*}")
  host=${address%"$NEWLINE"*} port=${address#*"$NEWLINE"}
}

. ../../redis-basic/scripts/drill-commands.sh
