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

answer() {
  case $1 in
    role) reply_from print_role;;
    writes) reply_from check_writes;;
    identity) reply_state 'the same server';;
    metrics.mongodb_replication_lag_seconds) reply_from print_lag;;
    metrics.tls_certificate_*) reply_from print_expiry;;
    *) leave_to_script;;
  esac
}

remember_server
run_monitor
