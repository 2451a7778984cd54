#!/bin/sh
# Runs once in the lifetime of the volumes. From then on, the data names the primary, with an epoch that grows whenever the role moves.
set -eu
until redis-cli ping | grep -q PONG; do sleep 0.2; done
redis-cli -e hset guardian primary "$GUARDIAN_POD" epoch 1
# A crash before the first save would leave a volume that names nobody.
redis-cli -e save
