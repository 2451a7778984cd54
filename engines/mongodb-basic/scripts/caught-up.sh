#!/bin/bash
# Waits until this secondary has all writes that the primary had when it first answered, and lags by at most 10 seconds.
set -eu
. ./client.sh
. ../../shared/waiting.sh

# Such a member is meant to lag.
is_delayed() { find_field 10 secondaryDelaySecs || find_field 12 secondaryDelaySecs; }

# Leaves what the hook waits for in `obstacle`, if it fails.
has_caught_up() {
  local own newest
  obstacle="mongod to start"
  find_server || return 1
  obstacle="mongod to answer on port $port.$(tls_advice)"
  send_hello "$host" "$port" || return 1
  obstacle="the image to finish its first start"
  if is_temporary_server; then return 1; fi
  if is_standalone || is_true isWritablePrimary || is_true arbiterOnly; then return 0; fi
  obstacle="$GUARDIAN_POD to become a secondary. If its log says that it is too stale, it needs an initial sync"
  is_true secondary || return 1
  if is_delayed; then return 0; fi
  obstacle="a primary that answers. An election needs a majority of the members"
  newest=$(last_write_of_primary) || return 1
  : "${goal:=$newest}"
  obstacle="$GUARDIAN_POD to catch up with the primary"
  own=$(last_write) && ((own >= goal && (newest >> 32) - (own >> 32) <= 10))
}

end_if_single_pod
until has_caught_up; do
  report "Waiting for ${obstacle%.}."
  sleep 1
done
