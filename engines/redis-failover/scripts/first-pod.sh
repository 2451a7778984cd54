# shellcheck shell=sh
# shellcheck disable=SC2154 # The scripts that include this file set these variables.
# Many start scripts make the first pod a master and all others its replicas. After a failover, that would replace the newest data
# with the older data of the first pod. These functions keep a pod in its init container until that cannot happen.
first=$GUARDIAN_SET-${GUARDIAN_FIRST_ORDINAL:-0} expected=${GUARDIAN_PRIMARY%%.*}

# is_current_primary POD INFO succeeds for a master whose data is not older than that of this pod.
is_current_primary() {
  [ "$(field role "$2")" = master ] || return 1
  named=$(cli_on "$1" hmget guardian primary epoch 2> /dev/null) || return 1
  # shellcheck disable=SC2086 # It has two words, or none.
  set -- "$1" "$2" $named
  if is_promoted "$2"; then [ $((${4:-0} + 1)) -ge "$own_epoch" ]; return; fi
  [ "${3:-}" = "$1" ] || return 1
  if [ -n "$expected" ]; then [ "$1" = "$expected" ]; else [ "${4:-0}" -ge "$own_epoch" ]; fi
}

# Succeeds if the first pod is a replica, which passes on only the data of its own master, or if the primary runs.
may_start() {
  first_info=$(cli_on "$first" info 2> /dev/null) || first_info=''
  if [ "$(field role "$first_info")" = slave ] || is_current_primary "$first" "$first_info"; then return; fi
  for peer in $peers; do
    pod=${peer%%.*}
    if [ "$pod" != "$first" ] && is_current_primary "$pod" "$(cli_on "$pod" info 2> /dev/null)"; then return; fi
  done
  return 1
}

wait_for_first_pod() {
  own_epoch=$(cat "$DATA_FOLDER/guardian-epoch") end=$(($(date +%s) + 15))
  : "${own_epoch:=0}"
  until may_start; do
    if [ "$(date +%s)" -ge $end ]; then
      [ -z "$first_info" ] || fail "$first is a master with older data, which this pod might copy. Its rejoin ends that, or run there: replicaof 127.0.0.1 2"
      # The controller runs `rejoin` in both pods as soon as they start.
      [ -z "$GUARDIAN_REPLICAS" ] || return 0
      fail "$first may start with older data, which this pod might copy. It waits until $first, the primary or the guardian's controller runs"
    fi
    sleep 0.5
  done
}

# Runs in the first pod. A peer that waits for it although its data names another primary has been started by such a script.
hold_back_wrong_followers() {
  [ "$expected" != "$GUARDIAN_POD" ] || return 0
  for peer in $peers; do
    source=$(field master_host "$(cli_on "$peer" info replication 2> /dev/null)")
    [ "${source%%.*}" = "$GUARDIAN_POD" ] || continue
    named=$(cli_on "$peer" hget guardian primary)
    [ "${named:-$GUARDIAN_POD}" = "$GUARDIAN_POD" ] || hold_back "$peer"
  done
}

# A volume without the file has never been a member's, and a restored one is meant to be overwritten or to start a new database.
protect_newer_data() {
  if [ "$GUARDIAN_POD" = "$first" ]; then
    hold_back_wrong_followers
  elif [ -e "$DATA_FOLDER/guardian-epoch" ]; then
    case $GUARDIAN_DATA in member | unknown) wait_for_first_pod;; esac
  fi
}
