#!/bin/sh
# The task dump. A dump is an SQL script with all roles and databases, so psql can load it, too.
set -eu
. ./client.sh

. ../../shared/backup.sh

. ./backup/session.sh

. ./backup/catalog.sh

. ./backup/properties.sh

. ./backup/contents.sh

. ./backup/blocking.sh

. ./backup/rewrites.sh

. ./backup/lost-rows.sh

. ./backup/dump.sh

connect
run_dump
