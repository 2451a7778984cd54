#!/bin/bash
# Succeeds if this pod may start before the guardian tells it to.
set -eu
. ./client.sh

: "${CLIENT_SERVICE:=rabbitmq-client}"

# With Khepri, the members start together, and find the newest data themselves.
if has_data && ! uses_mnesia; then exit 0; fi
accepts_clients "$CLIENT_SERVICE"
