#!/bin/sh
# Any member can remove the one that goes. If that one leads, it hands over first, or nobody could write until the others have elected a leader.
set -eu
leaving=http://$GUARDIAN_ABOUT.$GUARDIAN_SERVICE
self=$(etcdctl endpoint status | awk -F', ' '{ print $2 }')
etcdctl --endpoints="$leaving:2379" --command-timeout=2s move-leader "$self" || true
members=$(etcdctl member list)
old=$(echo "$members" | awk -F', ' -v host="//$GUARDIAN_ABOUT." 'index($4, host) { print $1 }')
if [ -n "$old" ]; then etcdctl member remove "$old"; fi
