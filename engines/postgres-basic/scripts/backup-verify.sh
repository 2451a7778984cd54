#!/bin/sh
# The task verify.
set -eu
. ./client.sh

. ../../shared/backup.sh

. ./backup/session.sh

. ./backup/catalog.sh

. ./backup/verify.sh

connect
run_verify
