#!/bin/bash
# The tasks dump, load, verify and inventory. After its first line, a dump is an archive of mongodump, with the users and roles. That of a replica
# set also has the oplog of the time that it took, so that all collections are restored as of one moment.
set -eu
. ./client.sh

. ./mongosh.sh

. ../../shared/backup.sh

. ./tools.sh

. ./dump.sh

. ./load.sh

VERIFY='
. ./verify.js
'

INVENTORY='
. ./inventory.js
'

verify() {
  local summary
  summary=$(run_program "$VERIFY")
  report_content "${summary%% *}" "${summary#* }"
}

inventory() { run_program "$INVENTORY"; }

require_hello
set -o pipefail
run_task
