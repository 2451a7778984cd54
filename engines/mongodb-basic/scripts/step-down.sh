#!/bin/bash
# Lets the primary step down. It does so only when an electable secondary has all its writes, and asks that one to stand for election at once.
set -eu
. ./client.sh
. ./mongosh.sh

require_hello
is_true isWritablePrimary || exit 0
if is_standalone || [ "$GUARDIAN_REPLICAS" = 1 ]; then
  echo "$GUARDIAN_POD has no secondary in this StatefulSet, and stays the primary."
  exit 0
fi
run_mongosh '
. ./heartbeats.js
  const admin = thisMember().getDB("admin");
  awaitFreshHeartbeats(admin, address => connectTo(address, "directConnection=true&readPreference=secondaryPreferred").getDB("admin"));
  // For 30 seconds, the member does not take the role back, even if it has the highest priority.
  admin.runCommand({ replSetStepDown: 30, secondaryCatchUpPeriodSecs: 10 });' ||
  fail "$GUARDIAN_POD has not stepped down. It needs an electable secondary that has caught up (see rs.status()), and a login. $login_advice"
for _ in {1..30}; do
  if send_hello "$host" "$port" && ! is_true isWritablePrimary && successor=$(text_field primary); then
    echo "$successor is the primary."
    exit 0
  fi
  sleep 0.5
done
fail "$GUARDIAN_POD has stepped down, but knows no other primary. See the states of the members: rs.status()"
