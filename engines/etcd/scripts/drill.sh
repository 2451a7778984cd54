#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database.
set -eu
. ./client.sh

case $GUARDIAN_HOOK in
drill.write) ask_hosts "$GUARDIAN_HOST" --command-timeout=2s put "guardian-drill/$GUARDIAN_NUMBER" yes;;
drill.list)
  keys=$(ask_local get --prefix --keys-only guardian-drill/)
  echo "$keys" | sed -n 's,^guardian-drill/,,p';;
# A learner does not count.
drill.members) ask_local member list | awk -F', ' '$6 != "true" { print $3 }';;
drill.fill)
  time=$(date +%s)
  # A request may have 1.5 MiB.
  for piece in $(seq "$GUARDIAN_MEGABYTES"); do
    head -c 750000 /dev/urandom | base64 | ask_local --command-timeout=30s put "guardian-filler/$time/$piece" > /dev/null
  done;;
esac
