#!/bin/bash
# Prints the names of all stages as a JSON list, for the matrix of a workflow.
set -euo pipefail
cd "$(dirname "$0")/.."
stage() { echo "$1"; }
# shellcheck source=stages.sh
. .ci/stages.sh | jq -Rnc '[inputs]'
