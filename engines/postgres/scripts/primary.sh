# shellcheck shell=sh disable=SC2154 # data.sh sets `aside`.
# How a pod that starts finds the primary, and what it does without one.

# Sets `primary` and `primary_timeline` if the Service leads to a primary.
find_primary() {
  primary=$PRIMARY_SERVICE
  for _ in 1 2 3; do
    if primary_timeline=$(sql_on "$primary" "$TIMELINE"); then [ "$primary_timeline" != 0 ]; return; fi
    pg_isready -q -h "$primary" || return 1
    sleep 1
  done
  # A standby can do no harm. Any other pod would become a second primary.
  if has_data && is_standby; then return 1; fi
  fail "$primary accepts connections, but not those of this pod: check the password, and whether its volume is full"
}

# Asks the peers directly, because the Service may not lead to a new primary yet. Succeeds if one of them is a later primary than
# this pod was. It also sets `has_successor` if a standby knows of such a primary.
find_successor() {
  has_successor='' is_connected=''
  for primary in $GUARDIAN_PEERS; do
    if pg_isready -q -h "$primary" || [ $? = 1 ]; then is_connected=yes; else continue; fi
    primary_timeline=$(sql_on "$primary" "$TIMELINE") || continue
    if [ "$primary_timeline" -gt "$(own_timeline)" ]; then return; fi
    known=$(sql_on "$primary" 'select greatest(timeline_id, min_recovery_end_timeline) from pg_control_checkpoint(), pg_control_recovery()') || continue
    if [ "$known" -gt "$(own_timeline)" ]; then has_successor=yes; fi
  done
  [ -n "$is_connected" ] || [ -z "$GUARDIAN_READY_PEERS" ] ||
    fail "Other pods are ready, but this init container reaches none of them, so it cannot tell whether one has become the primary. The data is unchanged. With a service mesh, start its proxy as a native sidecar before the guardian's init containers, or exclude port ${PGPORT:-5432}"
  return 1
}

# The Service leads to no primary. This ends the script if the pod can start with the data that it has.
start_without_primary() {
  if is_standby; then exit 0; fi
  # A restored volume is older than what the others have, so one of them takes over.
  if [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ] && [ ! -e "$aside.first" ]; then wait_for_primary; return; fi
  if find_successor; then return; fi
  if [ -e "$aside.first" ]; then rm "$aside.first"; exit 0; fi
  case ${GUARDIAN_PRIMARY%%.*} in "" | "$GUARDIAN_POD") ;; *) has_successor=yes;; esac
  if [ -n "$has_successor" ] || [ "$GUARDIAN_DATA" = left ]; then
    echo "Another pod has become the primary, and does not answer. This pod starts as a standby, so that a failover can ask it."
    make_standby "$PGDATA"
  fi
  exit 0
}

wait_for_primary() {
  if find_primary; then return; fi
  echo "This pod waits until the Service $PRIMARY_SERVICE leads to a primary, whose data it copies."
  until pg_isready -q -h "$PRIMARY_SERVICE" && find_primary; do sleep 1; done
}
