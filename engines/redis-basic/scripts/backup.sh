#!/bin/sh
# The tasks dump, load, verify and inventory, for Redis 7 or newer and Valkey. A dump is an RDB file, which a server can also load at its start.
set -eu
. ../../redis/scripts/client.sh

. ../../shared/backup.sh

. ./contents.sh

. ./dump.sh

. ./load.sh

# A server does not start with damaged files, so it is enough that it answers with data.
verify() {
  require_no_failed_load
  count_keys
  if [ "$keys" = 0 ] && have_loaded_keys_expired; then
    echo "0 keys, because all $keys_in_dump keys of the backup have expired since it was made"
  else
    report_content "$keys" "$keys keys"
  fi
}

# Any numbered database may be empty by the time of a restore, because keys expire. So there is only one line with the totals.
inventory() {
  count_keys
  bytes=$(field used_memory_dataset "$info")
  [ "$keys" != 0 ] || bytes=0
  functions=$(list_functions cli)
  indexes=$(list_indexes cli)
  printf 'version\t%s\ndatabase\t\t%s\t%s\n' "$product $version" "$bytes" "$keys"
  printf '%s\n' "$functions" | awk 'NF && !seen[$1]++ { print "object\t\tfunction library\t" $1 } NF > 1 { print "object\t\tfunction\t" $2 }'
  printf '%s\n' "$indexes" | awk 'NF { gsub(/[\t\r]/, " "); print "object\t\tsearch index\t" $0 }'
}

wait_for_server < /dev/null
if ! info=$(cli info 2>&1); then
  [ "$GUARDIAN_HOOK" != tasks.load ] || refuse_unknown "INFO has failed ($info)"
  fail "Redis does not answer INFO: $info"
fi
product=Valkey version=$(field valkey_version "$info")
[ -n "$version" ] || product=Redis version=$(field redis_version "$info")
[ "$(field cluster_enabled "$info")" != 1 ] || fail "$GUARDIAN_POD has only one shard of a Redis Cluster. Back that up with guardian snapshot."
case $version in [1-6].*) fail "This task needs Redis 7 or newer. Back older versions up with guardian snapshot.";; esac
run_task
