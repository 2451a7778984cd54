#!/bin/bash
# Checks what makes OpenSearch refuse writes. It writes nothing, so that no index appears in the user's cluster.
set -eu
. ./client.sh
. ./checks.sh

seconds=3 connect || fail "$problem."
check_writes
