#!/bin/bash
# The task dump. After its first line, a dump is an archive of mongodump, with the users and roles. That of a replica set also has the
# oplog of the time that it took, so that all collections are restored as of one moment.
set -eu
. ./client.sh

. ./mongosh.sh

. ../../shared/backup.sh

. ./tools.sh

. ./dump.sh

require_hello
set -o pipefail
run_dump
