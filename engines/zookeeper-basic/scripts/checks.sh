# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # The client shares its variables with this file, and awk reads the quoted programs.
# The checks, which both their own scripts and the monitor run. Those scripts say what each one means.

print_role() {
  require_status
  mode=$(field Mode)
  case $mode in
    "") fail "ZooKeeper serves no clients in $GUARDIAN_POD, because it has not synchronized with a leader.";;
    standalone) echo leader;;
    # The epoch is the upper half of a transaction id.
    leader) echo "leader $(($(field Zxid) >> 32))";;
    *) echo "$mode";;
  esac
}

check_writes() {
  patience=3
  require_status
  serves || fail "ZooKeeper has no quorum: $GUARDIAN_POD has no leader. Bring back the members that are down: kubectl get pods -n $GUARDIAN_NAMESPACE"
  (open_session && close_session) ||
    fail "ZooKeeper has not committed a new session of $GUARDIAN_POD: a majority does not answer, or its disks are slow or full." \
      "Read the log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
}

print_metric() {
  require_status
  case $GUARDIAN_HOOK in
    *_serves) if serves; then echo 1; else echo 0; fi;;
    *) field Outstanding | grep . || fail "ZooKeeper serves no clients in $GUARDIAN_POD.";;
  esac
}
