#!/bin/bash
# Prints `manager` in the elected cluster manager, and otherwise `member`.
set -eu
. ./client.sh
. ./checks.sh

connect || fail "$problem."
print_role
