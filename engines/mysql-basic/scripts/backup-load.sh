#!/bin/sh
# The task load.
set -eu
export LC_ALL=C
. ./client.sh

. ./replication.sh

. ../../shared/backup.sh

. ./catalogue.sh

. ./accounts.sh

. ./events.sh

. ./omissions.sh

. ./rewrite.sh

. ./emptiness.sh

. ./load.sh

connect
run_load
