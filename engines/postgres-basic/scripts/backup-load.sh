#!/bin/sh
# The task load.
set -eu
. ./client.sh

. ../../shared/backup.sh

. ./backup/session.sh

. ./backup/catalog.sh

. ./backup/properties.sh

. ./backup/contents.sh

. ./backup/input.sh

. ./backup/obstacles.sh

. ./backup/roles.sh

. ./backup/renaming.sh

. ./backup/parallel.sh

. ./backup/load.sh

connect
run_load
