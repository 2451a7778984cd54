#!/bin/bash
# image.sh ENGINE: builds the test cluster's image of a database if it is missing, and prints the directory that has it.
set -euo pipefail
# shellcheck source=/dev/null
. "$(dirname "$0")/../cluster/env.sh"
if [[ $1 = redis* || $1 = valkey* ]]; then
  "$(dirname "$0")/redis/image.sh" "$1"
else
  BUILD_ONLY=1 "$HERE/databases.sh" "$1" >&2
  database "$1"
fi
