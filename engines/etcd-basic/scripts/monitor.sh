#!/bin/sh
# Answers the checks without searching for the server each time.
set -eu
. ./client.sh
. ./checks.sh
. ../../shared/monitor.sh

watch() { [ -d "/proc/$server_pid" ]; }

post() {
  if command -v wget > /dev/null; then wget -q -T 2 -O - --post-data '{}' "$1"; else curl -sf --max-time 2 --data '{}' "$1"; fi
}

# etcdctl is slow to start. Where etcd tells its status in JSON without a login, etcdctl is needed only after an election.
answer_role() {
  if $has_gateway && json=$(post "$endpoint/v3/maintenance/status"); then
    reply_state "$(echo "$json" | grep -oE '"(leader|raftTerm|isLearner)":[^,]*')"
  else
    has_gateway=false
    reply_from print_role
  fi
}

answer() {
  case $1 in
    role) answer_role;;
    writes) reply_from check_writes;;
    metrics.*) reply_from print_metric;;
    *) leave_to_script;;
  esac
}

remember_server
# With one thread, etcdctl takes less CPU to start.
export GOMAXPROCS=1
unset http_proxy HTTP_PROXY
case $endpoint in http:*) has_gateway=true;; *) has_gateway=false;; esac
run_monitor
