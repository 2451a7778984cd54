# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # The client shares its variables with this file, and awk reads the quoted programs.
# The checks, which both their own scripts and the monitor run. Those scripts say what each one means.

print_role() {
  require_hello
  if is_temporary_server; then
    echo other
  elif is_standalone; then
    echo primary
  elif is_true isWritablePrimary && find_field 07 electionId; then
    # The electionId ends with the term.
    echo "primary $((16#${value:24:2}${value:27:2}${value:30:2}${value:33:2}))"
  elif is_true secondary; then
    echo secondary
  elif is_true arbiterOnly; then
    echo arbiter
  else
    echo other
  fi
}

lacks_majority() {
  local now
  # With an arbiter, writes do not wait for a majority by default.
  ! find_field 04 arbiters && find_number 09 localTime || return 1
  now=$value
  find_number 09 majorityWriteDate && ((now - value > 25000))
}

check_writes() {
  patience=3
  require_hello
  if is_standalone; then exit 0; fi
  find_field 02 setName || fail "$GUARDIAN_POD is no member of a replica set yet. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
  find_field 02 primary ||
    fail "$GUARDIAN_POD knows no primary, and an election needs a majority. Bring back the members that are down: kubectl -n $GUARDIAN_NAMESPACE get pods"
  # A StatefulSet of arbiters has no primary of its own.
  if is_true arbiterOnly; then exit 0; fi
  is_true isWritablePrimary || fail "$GUARDIAN_POD is not the primary. rs.status() shows which member is, and its state."
  if lacks_majority; then
    fail "No write has reached a majority for more than 25 seconds. Look for secondaries that lag with rs.status(), and for an fsyncLock with db.currentOp()."
  fi
}

print_lag() {
  require_hello
  if is_standalone || is_true isWritablePrimary || is_true arbiterOnly; then
    echo 0
  else
    own=$(last_write) || fail "$GUARDIAN_POD has no oplog yet."
    newest=$(last_write_of_primary) || fail "$GUARDIAN_POD reaches no primary."
    echo $((newest > own ? (newest >> 32) - (own >> 32) : 0))
  fi
}
