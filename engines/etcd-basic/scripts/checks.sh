# shellcheck shell=sh disable=SC2016,SC2034,SC2154 # The client shares its variables with this file, and awk reads the quoted programs.
# The checks, which both their own scripts and the monitor run. Those scripts say what each one means.

print_role() {
  require_server
  read_status || fail "etcd does not answer at $endpoint: $(reason "$status")"
  if is_leader; then
    echo "leader $(field RaftTerm)"
  elif [ "$(field IsLearner)" = true ]; then
    echo learner
  else
    echo follower
  fi
}

check_writes() {
  require_server
  if ! alarms=$(ask alarm list 2>&1); then
    if is_refusal "$alarms"; then fail "etcd rejects the hooks at $endpoint: $(reason "$alarms"). $login_advice"; fi
    fail "etcd has not committed a request of $GUARDIAN_POD ($(reason "$alarms")). Check that a majority of the members runs:" \
      "kubectl get pods -n $GUARDIAN_NAMESPACE"
  fi

  case $alarms in
    *NOSPACE*) fail "etcd has reached its space quota (alarm NOSPACE). Free space with etcdctl compact and etcdctl defrag, and then run: etcdctl alarm disarm";;
    *CORRUPT*) fail "etcd refuses writes, because the data of a member differs (alarm CORRUPT). Find that member with: etcdctl alarm list";;
  esac
}

print_metric() {
  require_server
  read_status || fail "etcd does not answer at $endpoint: $(reason "$status")"
  awk -v size="$(field DBSize)" -v quota="$(setting quota-backend-bytes ETCD_QUOTA_BACKEND_BYTES)" '
    BEGIN { quota += 0; printf "%.4f\n", (quota < 0 ? 0 : size / (quota ? quota : 2147483648)) }'
}
