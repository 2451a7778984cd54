# shellcheck shell=sh disable=SC2154 # The files of a backup task share their variables.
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

# Prints the memory that the original server used. The field used-mem of an RDB file has four bytes after the code 194, or else digits.
read_used_memory() {
  head -c 256 "$work/dump.rdb" | od -An -v -tu1 | tr -s ' \n' '  ' | sed -n 's/.* 117 115 101 100 45 109 101 109 //p' | awk '
    $1 == 194 { bytes = $2 + 256 * ($3 + 256 * ($4 + 256 * $5)) }
    $1 < 20 { for (n = 2; n <= $1 + 1; n++) bytes = bytes * 10 + $n - 48 }
    END { printf "%.0f", bytes }'
}

# This takes little memory. The check never ends for a file that stops within the data of a module, so it has a limit of CPU time.
is_dump_intact() (
  checker=$(echo "$product" | tr RV rv)-check-rdb
  link_server_program "$checker"
  # shellcheck disable=SC3045 # dash and BusyBox have this option.
  ulimit -t $((5 + (needed >> 21)))
  "$work/$checker" "$work/dump.rdb"
) > /dev/null 2>&1

# The converter needs about as much memory as the original server had. If only the data that is replaced is in the way, that goes first.
make_room_for_converter() {
  needed=$(read_used_memory)
  room=$(free_memory)
  [ "$needed" -gt "$room" ] || return 0
  if may_replace && [ -z "$only" ]; then room=$((room + $(field used_memory "$info"))); fi
  [ "$needed" -le "$room" ] ||
    give_up "reading it takes about $(mebibytes "$needed") of memory, and the container has $(mebibytes "$room") left. Raise its memory limit"
  is_dump_intact || give_up "it is truncated or damaged, or $product $version is too old for it"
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
