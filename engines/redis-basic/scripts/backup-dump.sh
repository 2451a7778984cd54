#!/bin/sh
# The task dump, for Redis 7 or newer and Valkey. A dump is an RDB file, which a server can also load at its start.
set -eu
. ../../redis/scripts/client.sh

. ../../shared/backup.sh

. ./contents.sh

. ./users.sh

. ./dump.sh

require_supported_server
run_dump
