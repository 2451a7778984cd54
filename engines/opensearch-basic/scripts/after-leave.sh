#!/bin/bash
# Removes the exclusions of a node whose pod is gone. Otherwise, a later pod with its name would get no shards.
set -eu
. ./client.sh
. ./exclusion.sh
connect || fail "$problem."
readmit "$GUARDIAN_ABOUT" || fail "$problem."
