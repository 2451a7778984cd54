#!/bin/bash
# The task verify.
set -eu
. ./client.sh

. ./mongosh.sh

. ../../shared/backup.sh

. ./tools.sh

VERIFY='
. ./verify.js
'

verify() {
  local summary
  summary=$(run_program "$VERIFY")
  report_content "${summary%% *}" "${summary#* }"
}

require_hello
set -o pipefail
run_verify
