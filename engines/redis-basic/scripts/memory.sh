# shellcheck shell=sh disable=SC2154 # The files of backup.sh share their variables.
# Checks that a dump fits into memory. Beyond the container's limit, the kernel ends the server, and beyond maxmemory, the server evicts keys.

# Prints the bytes that are left below the memory limit of the container, with cgroup v2 or v1. The page cache counts as free.
free_memory() {
  cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory.stat /sys/fs/cgroup/memory/memory.limit_in_bytes /sys/fs/cgroup/memory/memory.stat 2> /dev/null |
    awk -v none=$((1 << 50)) '
      /^[0-9]+$/ && $1 < none + 0 { limit = $1 }
      $1 ~ /^(anon|shmem|total_rss|total_shmem)$/ { used += $2 }
      END { printf "%.0f", (limit ? limit - used : none) }'
}

mebibytes() { echo "$((($1 >> 20) + 1)) MiB"; }

# The converter needs about as much memory as the original server had. If only the data that is replaced is in the way, that goes first.
make_room_for_converter() {
  # The server's program checks files if it has this name.
  checker=$(echo "$product" | tr RV rv)-check-rdb
  link_server_program "$checker"
  head -c 512 "$work/dump.rdb" > "$work/start.rdb"
  needed=$("$work/$checker" "$work/start.rdb" 2> /dev/null | sed -n "s/.*AUX FIELD used-mem = '\([0-9]*\)'.*/\1/p")
  room=$(free_memory)
  [ "${needed:-0}" -gt "$room" ] || return 0
  if may_replace && [ -z "$only" ]; then room=$((room + $(field used_memory "$info"))); fi
  [ "$needed" -le "$room" ] ||
    give_up "reading it takes about $(mebibytes "$needed") of memory, and the container has $(mebibytes "$room") left. Raise its memory limit"
  "$work/$checker" "$work/dump.rdb" > /dev/null 2>&1 || give_up "it is truncated or damaged, or $product $version is too old for it"
  begin_changes
  until [ "$(field lazyfree_pending_objects "$(cli info memory)")" = 0 ]; do sleep 0.1; done
  cli memory purge > /dev/null 2>&1 || true
}

# Prints the bytes that the server uses for what stays beside the dump.
count_remaining_memory() {
  if [ -z "$only" ]; then field used_memory_startup "$info"; return; fi
  list_keys "$only" | sed 's/^/memory usage /' | cli -n "$only" | awk -v all="$(field used_memory "$info")" '{ all -= $1 } END { printf "%.0f", all }'
}

require_room_below_maxmemory() {
  limit=$(field maxmemory "$info")
  [ "$limit" != 0 ] && [ $(($(field used_memory "$info") + dump_bytes)) -gt "$limit" ] || return 0
  needed=$(($(count_remaining_memory) + dump_bytes))
  [ $needed -le "$limit" ] || give_up "the server would need about $(mebibytes $needed), and its maxmemory is $(field maxmemory_human "$info")"
}

# Sets `evicted`. A cache that was full may lose a few keys again. The keys of other databases must not go, so a load of one stops at once.
check_evictions() {
  evicted=$(($(field evicted_keys "$1") - evicted_before))
  [ $evicted = 0 ] || { [ -z "$only" ] && [ $evicted -le $((keys_in_dump / 20)) ]; } || fail_load "it does not fit into maxmemory, and $evicted keys were evicted"
}
