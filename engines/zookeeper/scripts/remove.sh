#!/bin/bash
# Removes the member that leaves. This runs in any other member.
set -eu
. ./client.sh
. ./members.sh

leaving_id=$((${GUARDIAN_ABOUT##*-} + 1))
wait_at_most 90
until remove_member 127.0.0.1 "$leaving_id"; do
  pause_or_fail "The ensemble has not confirmed the removal of $GUARDIAN_ABOUT (server.$leaving_id). Check that it has a quorum, and that zkCli.sh may" \
    "run reconfig."
done
