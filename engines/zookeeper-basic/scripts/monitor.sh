#!/bin/bash
# Answers the checks without searching for the server each time.
set -eu
. ./client.sh
. ./session.sh
. ./checks.sh
. ../../shared/monitor.sh

watch() { [ -d "/proc/$server_pid" ]; }

answer() {
  case $1 in
    role) reply_from print_role;;
    writes) reply_from check_writes;;
    metrics.*) reply_from print_metric;;
    *) leave_to_script;;
  esac
}

remember_server
run_monitor
