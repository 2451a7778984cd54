#!/bin/bash
# build.sh [COMMIT]: prints the directory with the guardian of a released commit, by default the last one: its program, image and manifests.
# They are built from the history of this repository once, and kept in the cache. The image has a tag of its own, so that a cluster can have
# it beside this tree's. The script exits with 3 if the history is missing.
set -euo pipefail
cd "$(dirname "$0")/../.."
commit=${1:-f954b2c833d55a406c52ae065be95baea58b5fdb}
cache=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian
tag=released-${commit:0:7}
made=$cache/released/$tag

compile() (
  mkdir "$work/source"
  git archive "$commit" | tar -x -m -C "$work/source"
  cd "$work/source"
  sed -i "s/stateful-guardian:dev/stateful-guardian:$tag/" e2e/cluster/image.sh
  sed -i "s/newTag: dev/newTag: $tag/" manifests/overlays/dev/kustomization.yaml
  export CARGO_TARGET_DIR=$work/target
  # rustup takes the compiler that the release names.
  env -u RUSTUP_TOOLCHAIN cargo build --quiet --locked --bin guardian
  env -u RUSTUP_TOOLCHAIN make -s image GUARDIAN="$work/target/$triple/debug/guardian"
  mkdir "$work/made"
  cp -r manifests "$work/target/image/"{guardian,stateful-guardian.tar} "$work/made"
)

mkdir -p "$cache/released"
exec 9> "$cache/released.lock"
flock 9
if [ ! -d "$made" ]; then
  git cat-file -e "$commit^{commit}" 2> /dev/null || {
    echo "build.sh: this clone does not have the released commit ${commit:0:7}, which the upgrade is tested from: run \`git fetch --unshallow\`" >&2
    exit 3
  }
  built=$(make -s -f e2e/cluster.mk bin)
  triple=${built##*/}
  work=$(mktemp -d "$cache/.released.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  compile >&2
  mv "$work/made" "$made"
fi
echo "$made"
