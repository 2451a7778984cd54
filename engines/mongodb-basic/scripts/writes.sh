#!/bin/bash
# Succeeds if this member is the primary, and a majority has acknowledged a write in the last 25 seconds. It writes nothing itself:
# an idle primary adds a no-op to its oplog at least every 20 seconds. So it notices a primary that is stuck only after that time.
set -eu
. ./client.sh

patience=3
require_hello
if is_standalone; then exit 0; fi
find_field 02 setName || fail "$GUARDIAN_POD is no member of a replica set yet. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
find_field 02 primary ||
  fail "$GUARDIAN_POD knows no primary, and an election needs a majority. Bring back the members that are down: kubectl -n $GUARDIAN_NAMESPACE get pods"
# A StatefulSet of arbiters has no primary of its own.
if is_true arbiterOnly; then exit 0; fi
is_true isWritablePrimary || fail "$GUARDIAN_POD is not the primary. rs.status() shows which member is, and its state."
# With an arbiter, writes do not wait for a majority by default.
if ! find_field 04 arbiters && now=$(number_field 09 localTime) && acknowledged=$(number_field 09 majorityWriteDate) && ((now - acknowledged > 25000)); then
  fail "No write has reached a majority for more than 25 seconds. Look for secondaries that lag with rs.status(), and for an fsyncLock with db.currentOp()."
fi
