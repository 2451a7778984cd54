#!/bin/sh
# Serves the metric of the Sentinels that count dead ones, and the task that resets them.
set -eu
. ../../redis/scripts/client.sh
. ./sentinel.sh
. ./peers.sh

info=$(cli info 2>&1) || fail "Redis does not answer: $info"
find_own_sentinel || fail "$(why_no_sentinel)"
read_group "$info"
find_live_sentinels
case $GUARDIAN_HOOK in
  metrics.*) if may_forget; then with_dead_entries | awk 'END { print NR }'; else echo 0; fi;;
  *)
    may_forget || fail "No Sentinel is reset during a failover, or while fewer than three of them, or fewer than their quorum, are running"
    if are_all_back; then forget_dead_sentinels; else echo 'No Sentinel is reset until all pods are back.'; fi;;
esac
