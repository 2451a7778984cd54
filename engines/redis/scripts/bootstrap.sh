#!/bin/sh
# Runs once in the lifetime of the volumes. From then on, the data names the primary, with an epoch that grows whenever the role moves.
set -eu
. ./client.sh
wait_for_server
cli hset guardian primary "$GUARDIAN_POD" epoch 1
# A crash before the first save would leave a volume that names nobody.
cli save
