#!/bin/sh
# Waits until NATS reports that its metadata, and every stream and consumer of this server, have caught up with their leaders.
# The usual readiness probe checks less.
set -eu
. ./client.sh
# After these seconds the hook fails, so that `guardian status` shows why it waits, and is repeated.
: "${PATIENCE:=300}"

end=$(($(date +%s) + PATIENCE))
until answer=$(monitor healthz 2>&1); do
  [ "$(date +%s)" -lt $end ] || fail "NATS has not caught up ($answer). Its log and $monitor_url/healthz name the stream or consumer"
  sleep 1
  find_monitor
done
