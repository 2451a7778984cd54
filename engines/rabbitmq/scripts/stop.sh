#!/bin/sh
# Each queue has to keep its majority without this pod.
set -eu
case $GUARDIAN_REASON in
  Update | Drain) [ "$GUARDIAN_REPLICAS" -lt 3 ] || rabbitmq-upgrade -q -t 60 await_online_quorum_plus_one;;
esac
