#!/bin/bash
# Runs ShellCheck on every shell script of the repository, except those in shellcheck-exempt.txt.
set -euo pipefail
cd "$(dirname "$0")/.."
command -v shellcheck > /dev/null || e2e/cluster/install.sh shellcheck
git ls-files --cached --others --exclude-standard '*.sh' .ci/run | grep -vxFf .ci/shellcheck-exempt.txt |
  while read -r script; do [ ! -e "$script" ] || echo "$script"; done |
  xargs shellcheck --external-sources --source-path=SCRIPTDIR
