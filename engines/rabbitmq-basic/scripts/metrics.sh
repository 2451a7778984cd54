#!/bin/bash
# Prints the metrics. A node that does not answer has no values.
set -eu
. ./client.sh

case $GUARDIAN_HOOK in
  *_running_nodes) counted=$connected;;
  *) counted=$alarms;;
esac
require_server
{ can_use_erl_call && evaluate "integer_to_list(length($counted))"; } || fail "erl_call gets no answer from RabbitMQ in $GUARDIAN_POD."
