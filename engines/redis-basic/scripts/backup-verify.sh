#!/bin/sh
# The task verify.
set -eu
. ../../redis/scripts/client.sh

. ../../shared/backup.sh

. ./contents.sh

# A server does not start with damaged files, so it is enough that it answers with data.
verify() {
  require_no_failed_load
  # shellcheck disable=SC2119 # Its argument is optional.
  count_keys
  if [ "$keys" = 0 ] && have_loaded_keys_expired; then
    echo "0 keys, because all $keys_in_dump keys of the backup have expired since it was made"
  else
    report_content "$keys" "$keys keys"
  fi
}

require_supported_server
run_verify
