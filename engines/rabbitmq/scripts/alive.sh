#!/bin/bash
# Whether this pod may start before it is told. With Khepri, as in all clusters since 4.3, members start together, and find the newest data themselves.
data=$RABBITMQ_MNESIA_BASE/$RABBITMQ_NODENAME
# shellcheck disable=SC2015 # The last command has to run if either test fails.
[ -d "$data" ] && [ ! -e "$data/schema.DAT" ] || timeout 3 bash -c "exec 3<> /dev/tcp/${CLIENT_SERVICE:=rabbitmq-client}/5672"
