#!/bin/sh
# The task load.
set -eu
. ../../redis/scripts/client.sh

. ../../shared/backup.sh

. ./contents.sh

. ./users.sh

. ./load.sh

require_supported_server
run_load
