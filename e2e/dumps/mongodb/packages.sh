#!/bin/bash
# Installs the applications and sample data of the MongoDB test if they are missing, and prints the directory that has them.
set -euo pipefail
# shellcheck source=/dev/null
. "$(dirname "$0")/../../cluster/env.sh"
# shellcheck source=/dev/null
. "$HERE/archive.sh"
wanted=(mongodb@6.20.0 parse-server@7.5.4 crypto-js@4.2.0 agenda@5.0.0 vega-datasets@3.2.1)
directory=$CLUSTER_CACHE/mongodb-applications-$(echo "${wanted[*]}" | digest)
(
  into "$directory" 1000
  forge "$T/node" nodejs=20
  PATH=$T/node/bin:$PATH npm install --prefix "$T/done" --no-audit --no-fund --ignore-scripts --omit=optional "${wanted[@]}" > "$T/log" 2>&1 ||
    die "$(cat "$T/log")"
  mv "$T/done" "$directory"
) >&2
echo "$directory"
