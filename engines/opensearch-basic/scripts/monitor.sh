#!/bin/bash
# Answers the checks without searching for the server each time.
set -eu
. ./client.sh
. ./checks.sh
. ../../shared/monitor.sh

# The scripts also try the other logins of the pod.
watch() { [ "${check_status:-0}" = 0 ]; }

answer() {
  case $1 in
    role) reply_from print_role;;
    writes) reply_from check_writes;;
    metrics.*) reply_from print_metric;;
    identity) reply_from print_identity;;
    *) leave_to_script;;
  esac
}

seconds=3 connect
run_monitor
