#!/bin/sh
# The hooks have no account in which they could publish. So this checks that JetStream runs, has a leader and has room.
set -eu
. ./client.sh
. ./checks.sh

check_writes
