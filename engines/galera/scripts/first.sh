#!/bin/sh
# Lets the server of this pod start the cluster.
. ./client.sh

. ./data.sh

[ "$(contents)" = database ] || fail "$data has no complete database, so $GUARDIAN_POD must not start the cluster. Check with.dataFolder and the mount of the volume."

if [ -n "${GUARDIAN_WITHOUT:-}" ]; then
  # A member that was left out may have more of the same history, and would keep that when it returns.
  # Without this file, a new history begins, so that member has to copy everything.
  rm -f "$data/grastate.dat"
elif [ -e "$data/grastate.dat" ]; then
  sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' "$data/grastate.dat"
fi
touch /run/mysqld/first
