#!/bin/bash
# Succeeds if this member is the primary, and a majority has acknowledged a write in the last 25 seconds. It writes nothing itself:
# an idle primary adds a no-op to its oplog at least every 20 seconds. So it notices a primary that is stuck only after that time.
set -eu

. ./wire.sh

find_field 02 setName || fail "$GUARDIAN_POD is no member of a replica set. See what it waits for: guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET"
find_field 02 primary ||
  fail "$GUARDIAN_POD knows no primary, and an election needs a majority. Bring back the members that are down: kubectl -n $GUARDIAN_NAMESPACE get pods"
if now=$(date_field localTime) && acknowledged=$(date_field majorityWriteDate) && ((now - acknowledged > 25)); then
  fail "No write has reached a majority for more than 25 seconds, as far as $GUARDIAN_POD knows." \
    "Look for secondaries that lag with rs.status(), and for an fsyncLock with db.currentOp()."
fi
is_true isWritablePrimary || fail "$GUARDIAN_POD is not the primary. rs.status() shows which member is, and its state."
