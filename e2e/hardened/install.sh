#!/bin/bash
# Loads the image own/postgres:17 into the test cluster. It is our PostgreSQL 17 without the programs that hardened images leave out,
# under a name from which the guardian cannot tell that. A second layer hides them, so the nodes store the first one only once.
set -euo pipefail
# shellcheck source=/dev/null
. "$(dirname "$0")/../cluster/env.sh"
BUILD_ONLY=1 "$HERE/databases.sh" postgres-basic
complete=$(database postgres-basic image.sh)/postgres-17.tar
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

mkdir -p hidden/usr/bin
touch hidden/usr/bin/.wh.{sed,grep,tar,setsid}
tar --sort=name --mtime=@0 -C hidden -cf hidden.tar usr
layer=$(sha256sum < hidden.tar | cut -d ' ' -f 1)
tar -xf "$complete"
jq --arg layer "sha256:$layer" '.rootfs.diff_ids += [$layer] | .history += .history' "$(jq -r '.[0].Config' manifest.json)" > config.json
echo '[{"Config": "config.json", "RepoTags": ["own/postgres:17"], "Layers": ["layer.tar", "hidden.tar"]}]' > manifest.json
tar -cf hardened.tar manifest.json config.json layer.tar hidden.tar
"$HERE/image-load.sh" "$work/hardened.tar"
