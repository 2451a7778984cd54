#!/bin/sh
set -eu
. ../../redis/scripts/client.sh
. ../../redis-basic/scripts/storage.sh
. ../../redis-basic/scripts/logins.sh
. ../../redis-basic/scripts/inspection.sh
. ./sentinel.sh
. ./peers.sh

report_failover() {
  [ "$(field role "$info")" = master ] && find_own_sentinel || return 0
  read_group "$info"
  report_sentinel_majority
}

run_inspection report_failover
