#!/bin/sh
# Waits until this member answers a linearizable read. It does so only if it votes, a majority confirms its leader, and it has applied everything that
# was committed before.
set -eu
. ./client.sh
. ../../shared/waiting.sh

end_if_single_pod
while true; do
  if ! find_server; then
    report "Waiting for etcd to start."
  elif answer=$(ask get --keys-only health 2>&1); then
    exit 0
  else
    case $answer in
      # etcd checks the permission for a key only after it has caught up.
      *"etcdserver: permission denied"* | *"user name is empty"*) exit 0;;
    esac
    if is_refusal "$answer"; then fail "etcd rejects the hooks at $endpoint: $(reason "$answer"). $login_advice"; fi
    report "Waiting for $GUARDIAN_POD to find a leader and catch up: $(reason "$answer")"
  fi
  sleep 1
done
