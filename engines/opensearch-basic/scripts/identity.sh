#!/bin/bash
# Prints the UUID that the cluster got when it was first formed.
set -eu
. ./client.sh
connect || fail "$problem."
ask GET '?filter_path=cluster_uuid&pretty=false' || fail "$problem."
uuid=$(value cluster_uuid)
[ "$uuid" = _na_ ] || echo "$uuid"
