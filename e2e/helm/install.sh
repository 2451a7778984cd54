#!/bin/bash
# Builds helm from its Go module, at the version of go.mod, into the tools directory; does nothing if it is there.
set -euo pipefail; cd "$(dirname "$0")"
tools=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/tools
version=$(sed -n 's|^\thelm.sh/helm/v4 \(v[0-9.]*\).*|\1|p' go.mod); stamp=$tools/helm-$version
[ ! -x "$tools/bin/helm" ] || [ ! -e "$stamp" ] || exit 0
command -v go > /dev/null || { echo "helm/install.sh: Go is missing (command go, 1.27 or newer): it builds helm" >&2; exit 1; }
mkdir -p "$tools/bin"; exec {lock}>> "$tools/helm.lock"; flock $lock
[ ! -e "$stamp" ] || exit 0
echo "building helm $version"
# Without inlining, it compiles faster. Built under another name first, so that nobody finds an incomplete program.
CGO_ENABLED=0 nice -n 19 go build -trimpath -buildvcs=false -gcflags=all=-l -o "$tools/bin/.helm.$$" \
  -ldflags="-s -w -X helm.sh/helm/v4/internal/version.version=$version" helm.sh/helm/v4/cmd/helm
mv "$tools/bin/.helm.$$" "$tools/bin/helm"
touch "$stamp"
