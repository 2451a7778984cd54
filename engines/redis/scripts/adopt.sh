#!/bin/sh
# Runs in each pod before its first restart with this policy. Replicas that were set at run time forget their primary in that restart, so
# the primary's name is written into the data while they still follow it.
set -eu
. ./client.sh
. ./primary.sh
[ -z "$(cli hget guardian primary)" ] || exit 0
case $(cli info replication) in *role:master*state=online*) name_primary "$GUARDIAN_POD" 1;; esac
