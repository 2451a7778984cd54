#!/bin/bash
# publish.sh DIRECTORY: publishes this commit with push.sh, but only if every stage of the tests has passed on it, or was kept once.
set -euo pipefail
cd "$(dirname "$0")/.."
refuse() { echo "publish.sh: $1 Nothing was published." >&2 && exit 1; }

[ -z "$(git status --porcelain)" ] || refuse "This clone has changes that are not committed."
# Passes in this machine's cache do not count, because nobody else can see them.
cache=$(mktemp -d)
trap 'rm -rf "$cache"' EXIT
RELEASE=1 XDG_CACHE_HOME=$cache .ci/run-stages.sh due >&2 || refuse "The record in .ci/passed.tsv is not complete."
release/push.sh "$@"
