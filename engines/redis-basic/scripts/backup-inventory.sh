#!/bin/sh
# The task inventory.
set -eu
. ../../redis/scripts/client.sh

. ../../shared/backup.sh

. ./contents.sh

# Any numbered database may be empty by the time of a restore, because keys expire. So there is only one line with the totals.
inventory() {
  # shellcheck disable=SC2119 # Its argument is optional.
  count_keys
  bytes=$(field used_memory_dataset "$info")
  [ "$keys" != 0 ] || bytes=0
  functions=$(list_functions cli)
  indexes=$(list_indexes cli)
  printf 'version\t%s\ndatabase\t\t%s\t%s\n' "$product $version" "$bytes" "$keys"
  printf '%s\n' "$functions" | awk 'NF && !seen[$1]++ { print "object\t\tfunction library\t" $1 } NF > 1 { print "object\t\tfunction\t" $2 }'
  printf '%s\n' "$indexes" | awk 'NF { gsub(/[\t\r]/, " "); print "object\t\tsearch index\t" $0 }'
}

require_supported_server
inventory
