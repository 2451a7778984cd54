#!/bin/bash
# publish.sh DIRECTORY: publishes this commit with push.sh, unless the clone has changes.
set -euo pipefail
cd "$(dirname "$0")/.."
refuse() { echo "publish.sh: $1 Nothing was published." >&2 && exit 1; }

[ -z "$(git status --porcelain)" ] || refuse "This clone has changes that are not committed."
release/push.sh "$@"
