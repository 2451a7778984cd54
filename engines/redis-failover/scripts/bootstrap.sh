#!/bin/sh
# Runs once in the lifetime of the volumes. The data names the primary from then on, and an epoch that grows whenever the role moves.
set -eu
until redis-cli ping | grep -q PONG; do sleep 0.2; done
# It accepts writes only once a replica follows.
for peer in $GUARDIAN_PEERS; do
  until redis-cli -e -h "$peer" replicaof "$GUARDIAN_POD.$GUARDIAN_SERVICE" 6379; do sleep 0.2; done
done
until redis-cli -e hset guardian primary "$GUARDIAN_POD" epoch 1 2> /dev/null; do sleep 0.2; done
redis-cli -e save # a crash before the first save would leave a volume that names nobody
