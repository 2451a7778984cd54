#!/bin/bash
# The task inventory.
set -eu
. ./client.sh

. ./mongosh.sh

. ../../shared/backup.sh

. ./tools.sh

INVENTORY='
. ./inventory.js
'

require_hello
set -o pipefail
run_program "$INVENTORY"
