# shellcheck shell=sh disable=SC2016,SC2154 # The files of a backup task share their variables, and awk has its own.
# Dumps scheduled events with their true status. Only the member on which an event was created or altered knows that. On all others, it is
# "replica side disabled", whether it is enabled or not.

EVENTS="from information_schema.events where $(is_users event_schema)"
EVENT="concat($(identifier event_schema), '.', $(identifier event_name))"
IS_REPLICATED="status not in ('ENABLED', 'DISABLED')"

# Succeeds if the guardian has another pod to try that may know more: the primary, or else one with a lower ordinal.
has_better_member() {
  for peer in ${GUARDIAN_READY_PEERS:-}; do
    if [ -n "${GUARDIAN_PRIMARY:-}" ]; then
      [ "$peer" != "$GUARDIAN_PRIMARY" ] || return 0
    else
      peer=${peer%%.*}
      [ "${peer##*-}" -gt "${GUARDIAN_POD##*-}" ] || return 0
    fi
  done
  return 1
}

# Sets `statuses` to lines of ENABLE or DISABLE and an event, for the replicated events whose status another member has told.
find_event_statuses() {
  statuses=''
  unknown=$(query "select $EVENT $EVENTS and $IS_REPLICATED")
  [ -n "$unknown" ] || return 0
  question="select concat(if(status = 'ENABLED', 'ENABLE ', 'DISABLE '), $EVENT) $EVENTS and not $IS_REPLICATED"
  statuses=$(
    [ -z "$status" ] || ask "$(field Source_Host)" "$question" --port="$(field Source_Port)" || true
    for peer in ${GUARDIAN_READY_PEERS:-}; do ask "$peer" "$question" || true; done
  )
  unknown=$(lines "$statuses" -- "$unknown" | awk '
    !is_own { if ($0 == "--") is_own = 1; else known[substr($0, index($0, " ") + 1)]; next }
    !($0 in known)')
  [ -n "$unknown" ] || return 0
  if ! may_replace && ! is_taken_as_it_is && has_better_member; then decline "it cannot tell whether these replicated events are enabled: $(lines "$unknown" | join_lines)"; fi
  warn_lines 'The event ' "$unknown" " will be restored switched off, because it is replica side disabled in $GUARDIAN_POD, and no other member has told its status."
}

# Events come last, so that none runs before all data is there.
print_events() {
  databases=$(query "select distinct cast(event_schema as binary) $EVENTS")
  [ -n "$databases" ] || return 0
  events=$(run_mysqldump --events --no-data --no-create-info --no-create-db --skip-triggers)
  lines "$statuses" -- "$events" | awk "$GRANT_FUNCTIONS"'
    !is_dump { if ($0 == "--") is_dump = 1; else status[substr($0, index($0, " ") + 1)] = $1; next }
    $0 == "DELIMITER ;;" { is_in_body = 1 }
    $0 == "DELIMITER ;" { is_in_body = 0 }
    !is_in_body && /^USE `/ { database = substr($0, 5, length($0) - 5) }
    /^\/\*!50106 CREATE\*\// {
      event = substr($0, find($0, " EVENT ") + 7)
      event = database "." substr(event, 1, find(event, " ") - 1)
      if (event in status && match($0, /PRESERVE DISABLE ON (SLAVE|REPLICA)/)) $0 = substr($0, 1, RSTART + 8) status[event] substr($0, RSTART + RLENGTH)
    }
    { print }'
}

# Names the loaded events that will not run.
warn_of_idle_events() {
  warn_each "select concat('The event ', $EVENT, ' is switched off, because the dump was made where it was replica side disabled.',
    ' If it should run, use ALTER EVENT with its DEFINER and ENABLE.') $EVENTS and $(is_loaded event_schema) and $IS_REPLICATED"
  warn_each "select concat('The event ', $EVENT, ' is enabled, but does not run until event_scheduler is ON in this server.')
    $EVENTS and $(is_loaded event_schema) and status = 'ENABLED' and @@event_scheduler <> 'ON'"
}
