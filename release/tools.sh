#!/bin/bash
# tools.sh [actionlint]: installs the programs that a publication needs, or the linter of the workflows, unless they are there.
set -euo pipefail
cd "$(dirname "$0")/.."
bin=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/tools/bin
mkdir -p "$bin"
PATH=$bin:$PATH

# tool PROGRAM VERSION MODULE
tool() { command -v "$1" > /dev/null || e2e/cluster/packaged.sh "$bin" "$1" "$1=$2" || GOBIN=$bin go install "$3@v$2"; }

if [ "${1:-}" = actionlint ]; then
  tool actionlint 1.7.12 github.com/rhysd/actionlint/cmd/actionlint
else
  e2e/cluster/install.sh buildah skopeo jq
  e2e/helm/install.sh
  tool cosign 3.0.4 github.com/sigstore/cosign/v3/cmd/cosign
fi
