#!/bin/sh
# The task inventory.
set -eu
export LC_ALL=C
. ./client.sh

. ./replication.sh

. ../../shared/backup.sh

. ./catalogue.sh

. ./accounts.sh

. ./events.sh

. ./inventory.sh

connect
inventory
