#!/bin/sh
# Answers the checks without searching for the server each time.
set -eu
. ./client.sh
. ./checks.sh
. ../../shared/monitor.sh

# The first search may have come before the server had started.
watch() { [ -z "$check" ] || [ "${check_status:-0}" = 0 ] || find_monitor; }

answer() {
  case $1 in
    role) reply_from print_role;;
    writes) reply_from check_writes;;
    metrics.*) reply_from print_metric;;
    *) leave_to_script;;
  esac
}

run_monitor
