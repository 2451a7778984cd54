#!/bin/bash
# The task load.
set -eu
. ./client.sh

. ./mongosh.sh

. ../../shared/backup.sh

. ./tools.sh

. ./load.sh

require_hello
set -o pipefail
run_load
