#!/bin/bash
# Prints the UUID that the cluster got when it was first formed.
set -eu
. ./client.sh
. ./checks.sh

connect || fail "$problem."
print_identity
