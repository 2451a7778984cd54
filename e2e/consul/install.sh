#!/bin/bash
# Loads Consul into the test cluster. It has no built-in policy, and the manual writes one for it.
set -euo pipefail
# shellcheck source=/dev/null
. "$(dirname "$0")/../cluster/env.sh"
# shellcheck source=/dev/null
. "$HERE/archive.sh"
version=1.7.3
built=$CLUSTER_CACHE/consul-$(cat "$HERE/archive.sh" "$0" | digest)

(
  into "$built" 600
  forge "$T/forge" "consul=$version"
  base "$T/consul"
  install "$T/forge/bin/consul" "$T/consul/bin/consul"
  pack "$T/consul" consul "{\"Cmd\": [\"consul\"], $ENV}" "consul:$version"
  mv "$T/done" "$built"
)
"$HERE/image-load.sh" "$built"/*.tar
