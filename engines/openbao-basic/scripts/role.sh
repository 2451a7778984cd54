#!/bin/sh
# Prints `active`, `standby` or `sealed`.
set -eu
. ./client.sh
read_state || fail "$NO_ANSWER"
echo "$role"
