#!/bin/sh
# Checks what this policy assumes, and changes nothing.
set -eu
. ./client.sh
. ./server-checks.sh
. ./checks.sh
check_login
check_volume
check_persistence
check_nobody_else_elects
check_peers
