#!/bin/bash
# list-stages.sh [TIER]: prints the names of all stages, or of those in one tier, as a JSON list for the matrix of a workflow.
set -euo pipefail
cd "$(dirname "$0")/.."
wanted=${1:-}
stage() { if [[ -z $wanted || $3 = "$wanted" ]]; then echo "$1"; fi; }
# shellcheck source=stages.sh
. .ci/stages.sh | jq -Rnc '[inputs]'
