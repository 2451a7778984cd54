#!/bin/sh
# The tasks dump, load, verify and inventory. A dump is an SQL script with all roles and databases, so psql can load it, too.
set -eu
. ./client.sh

. ../../shared/backup.sh

. ./backup/session.sh

. ./backup/catalog.sh

. ./backup/properties.sh

. ./backup/dump.sh

. ./backup/input.sh

. ./backup/obstacles.sh

. ./backup/roles.sh

. ./backup/exchange.sh

. ./backup/load.sh

. ./backup/verify.sh

. ./backup/inventory.sh

connect
run_task
