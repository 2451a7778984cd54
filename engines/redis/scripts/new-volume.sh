#!/bin/sh
# Runs before the server starts. If this pod was the primary and has lost its data, its replicas would copy the empty data set as
# soon as it answers. So they are pointed at the pod that has been promoted meanwhile, or else at the one with the newest data.
set -eu
. ./client.sh
. ./position.sh
. ./followers.sh

promote_newest_follower() {
  most=-1
  for pod in $followers; do
    # A replica that has not finished its first copy has nothing to offer.
    named=$(cli_on "$pod" hget guardian primary)
    [ -n "$named" ] || continue
    position=$(position_of "$pod")
    case $position in none) position=0;; *) position=${position#* };; esac
    if [ "$position" -gt "$most" ]; then primary=$pod most=$position; fi
  done
  [ -n "$primary" ] || exit 0
  cli_on "$primary" replicaof no one
  cli_on "$primary" hset guardian primary "$primary"
  cli_on "$primary" hincrby guardian epoch 1
}

if has_current_data; then exit 0; fi
find_followers
[ -n "$primary" ] || promote_newest_follower
redirect_followers
