#!/bin/sh
# Runs before the server starts. If this pod was the primary and has lost its data, its replicas would copy the empty data set as
# soon as it answers. So it starts only once another pod has taken over, and they replicate that one.
set -eu
. ../../redis/scripts/client.sh
. ../../redis/scripts/followers.sh
if has_current_data; then exit 0; fi
find_followers
[ -z "$followers" ] || [ -n "$primary" ] || fail "This pod was the primary, and its data is lost: another one has to take over first"
redirect_followers
