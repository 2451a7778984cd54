#!/bin/sh
# Reports a server whose crash would lose writes that its replicas have.
set -eu
. ./client.sh
. ../../redis-basic/scripts/append-only.sh
info=$(cli info persistence 2> /dev/null) || exit 0
echo 'ok: Redis answers.'
report_missing_append_only_file
