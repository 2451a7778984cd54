#!/bin/bash
# Answers the checks without searching for the server each time.
set -eu
. ./client.sh
. ./documents.sh
. ./passwords.sh
. ./certificate.sh
. ./checks.sh
. ../../shared/monitor.sh

watch() { [ -d "/proc/$server_pid" ]; }

# The other checks use the response that `role` has just got.
refresh_hello() {
  if [ "$1" = role ] || ((clock - ${hello_time:-0} > 3)); then
    patience=3 send_hello "$host" "$port" || exit 0
    hello_time=$clock
  fi
  # shellcheck disable=SC2317,SC2329 # The checks call it.
  require_hello() { :; }
}

answer() {
  refresh_hello "$1"
  case $1 in
    role) print_role; reply;;
    writes) if is_true isWritablePrimary && ! lacks_majority; then reply; else reply_from check_writes; fi;;
    identity) reply_state 'the same server';;
    metrics.mongodb_replication_lag_seconds) if is_true isWritablePrimary; then reply 0; else reply_from print_lag; fi;;
    metrics.tls_certificate_*) if [ -z "$certificate" ]; then reply; else reply_from print_expiry; fi;;
    *) leave_to_script;;
  esac
}

remember_server
certificate=$(certificate_setting)
run_monitor
