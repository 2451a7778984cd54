# shellcheck shell=sh disable=SC2154 # client.sh and sentinel.sh set the variables.
# Compares the Sentinels that run with those that each of them counts. A replaced pod leaves a dead Sentinel in the lists of the
# others, and a failover needs the votes of a majority of the list. It needs sentinel.sh, after `read_group`.

# ask_sentinel HOST PORT ARGUMENT... runs a subcommand of SENTINEL in another Sentinel.
ask_sentinel() (
  sentinel_cli="$sentinel_cli -h $1 -p $2"
  shift 2
  sentinel "$@"
)

# Prints the run id, host and port of each Sentinel in a reply that answers its pings.
answering() { records "$1" runid ip port flags last-ok-ping-reply | awk '$4 !~ "_down|disconnected" && $5 <= 5000 { print $1, $2, $3 }'; }

# Sets `live` to the host and port of each running Sentinel, and `live_count`. No Sentinel lists itself, so two of them are asked.
find_live_sentinels() {
  _others=$(answering "$(sentinel sentinels "$group")")
  # shellcheck disable=SC2086 # The first line has three words.
  set -- $_others
  [ $# = 0 ] || _others=$_others$NEWLINE$(answering "$(ask_sentinel "$2" "$3" sentinels "$group")")
  live=$(echo "$_others" | awk 'NF == 3 && !seen[$1]++ { print $2, $3 }')
  live_count=$(echo "$live" | awk 'NF { count++ } END { print count ? count : 1 }')
}

# group_field HOST PORT FIELD prints what that Sentinel knows about the group.
group_field() { records "$(ask_sentinel "$1" "$2" master "$group")" "$3"; }

# Prints the host and port of each running Sentinel, and the length of its list including itself.
list_lengths() {
  echo "$live" | while read -r _host _port; do
    [ -n "$_host" ] || continue
    _count=$(group_field "$_host" "$_port" num-other-sentinels) || continue
    [ -n "$_count" ] || continue
    echo "$_host $_port $((_count + 1))"
  done
}

quorum() { records "$(sentinel master "$group")" quorum; }

# Prints the Sentinels that count dead ones.
with_dead_entries() { list_lengths | awk -v live="$live_count" '$3 > live { print $1, $2 }'; }

# Sentinels that are cut off from the majority must not forget it, or they could elect a second primary.
may_forget() { [ "$group_flags" = master ] && [ "$live_count" -ge 3 ] && [ "$live_count" -ge "$(quorum)" ]; }

# A reset also forgets a former primary that is away, and Sentinel could not demote it at its return. A Sentinel in another pod may
# watch several StatefulSets, so a replica that is down counts as away if it has a name under which it can return.
are_all_back() {
  [ "$(reachable_replicas | awk 'END { print NR }')" -ge $((GUARDIAN_REPLICAS - 1)) ] || return 1
  if [ -z "${HOOK_SENTINEL_HOST:-}" ]; then
    [ "$live_count" -ge "$GUARDIAN_REPLICAS" ]
  else
    records "$(sentinel replicas "$group")" ip flags | awk '$2 ~ "_down" && $1 ~ "[a-z]" && $1 !~ ":" { exit 1 }'
  fi
}

# has_relearned HOST PORT REPLICAS
has_relearned() {
  [ "$(group_field "$1" "$2" num-other-sentinels)" -ge $((live_count - 1)) ] && [ "$(group_field "$1" "$2" num-slaves)" -ge "$3" ]
}

# Resets one Sentinel at a time. Each learns the others and the replicas again within seconds, and the next one waits for that.
forget_dead_sentinels() {
  _replicas=$(reachable_replicas | awk 'END { print NR }')
  with_dead_entries | while read -r _host _port; do
    ask_sentinel "$_host" "$_port" reset "$group" > /dev/null < /dev/null || fail "The Sentinel at $_host has refused SENTINEL RESET"
    _end=$(($(date +%s) + 30))
    until has_relearned "$_host" "$_port" "$_replicas" 2> /dev/null < /dev/null; do
      [ "$(date +%s)" -lt $_end ] || fail "The Sentinel at $_host has not found the other Sentinels and the replicas again"
      sleep 0.5
    done
    echo "The Sentinel at $_host has forgotten the dead Sentinels."
  done
}

# Prints a line of `inspect` unless the Sentinels that outlive the primary's pod can elect a leader.
report_sentinel_majority() {
  [ "$(field connected_slaves "$info")" -gt 0 ] || return 0
  find_live_sentinels
  _left=$live_count
  [ -n "${HOOK_SENTINEL_HOST:-}" ] || _left=$((live_count - 1))
  _needed=$(list_lengths | awk -v needed="$(quorum)" '{ majority = int($3 / 2) + 1; if (majority > needed) needed = majority } END { print needed }')
  [ "$_left" -lt "${_needed:-1}" ] || return 0
  echo "warning: A failover needs the votes of $_needed Sentinels, but only $_left would be left without the primary's pod. Run at least three Sentinels, and bring back those that are down. [no-sentinel-quorum]"
}
