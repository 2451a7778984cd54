#!/bin/bash
# Succeeds if this member is the primary, and a majority has acknowledged a write in the last 25 seconds. It writes nothing itself:
# an idle primary adds a no-op to its oplog at least every 20 seconds. So it notices a primary that is stuck only after that time.
set -eu
. ./client.sh
. ./checks.sh

check_writes
