#!/bin/bash
# Prints `broker`, or `standby` for a server that is only a controller. The active controller adds its epoch: `controller 3`.
# Each KRaft node keeps the result of the last election in a file, so this needs no connection.
set -eu
. ./server.sh
. ./checks.sh

print_role
