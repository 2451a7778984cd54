#!/bin/bash
# released.sh [COMMIT...] [--last]: prints the directories with the guardian of each released commit, the oldest one first: program, image and manifests. They are built from the
# history of this repository once and kept in the cache. Each image has a tag of its own, so that a cluster can have all versions. Exits with 3 if the
# history is missing. With arguments, it only builds and prints those releases.
set -euo pipefail; cd "$(dirname "$0")/.."
released="3e0d6028a6470bc2c4e3b4658bc7ff32190f67b4 c257024ddf4e803becff16030228f61640c41f70 aa0d197319b5acee7b93ee35e5c87de1083b27c6 53dbf333dd20adea1babe95d0ac4384533f8a24d 5a9bc43ab83888d110a990f8cc0bff2bfd2703c6 b30d0a09649160bbf34db82302a14af1de973e13 ed325d3eb41f57a773bab3918a8a9accb7710d87"
[ $# = 0 ] || released=${*/#--last/${released##* }}
cache=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian
mkdir -p "$cache"; exec {lock}> "$cache/released.lock"; flock $lock
for commit in $released; do
  git cat-file -e "$commit^{commit}" 2> /dev/null || {
    echo "released.sh: this clone does not have the released commit ${commit:0:7}, which upgrades are tested from: run \`git fetch --unshallow\`" >&2
    exit 3
  }
done

# Third-party crates are the same in all versions, so those that are compiled already are taken over. Ours must not be: all versions have
# them under the same names.
prepare() {
  e2e/cluster/install.sh buildah >&2 # The earlier releases make their image with it.
  work=$(mktemp -d "$cache/.released.XXXXXX"); trap 'rm -rf "$work"' EXIT
  for profile in debug "$triple/debug" "$triple/hook"; do
    [ -d "$built/../$profile/deps" ] || continue
    mkdir -p "$work/target/$profile"
    cp -a --reflink=auto "$built/../$profile/"{deps,build,.fingerprint} "$work/target/$profile"
    find "$work/target/$profile" -mindepth 2 -maxdepth 2 '(' -name '*guardian[-_]*' -o -name '*webhook[-_]certs*' ')' -exec rm -rf {} +
  done
}
compile() (                                          # commit tag
  set -euo pipefail
  # The files get the present time. With that of their commit, cargo would keep the crates of the release that was built before.
  mkdir "$work/$2"; git archive "$1" | tar -x -m -C "$work/$2"; cd "$work/$2"
  sed -i "s/stateful-guardian:dev/stateful-guardian:$2/" e2e/cluster/image.sh
  sed -i "s/newTag: dev/newTag: $2/" manifests/overlays/dev/kustomization.yaml
  export CARGO_TARGET_DIR=$work/target
  # Builds the program for a test of the whole workspace, because then the features of these crates are those of `make unit`.
  cargo test --quiet --locked --workspace --no-run --test browser >&2
  make -s image GUARDIAN="$work/target/$triple/debug/guardian" >&2
  mkdir made; cp -r manifests "$work/target/image/"{guardian,stateful-guardian.tar} made
)
built=$(make -s -f e2e/cluster.mk bin); triple=${built##*/} work=
for commit in $released; do
  tag=released-${commit:0:7} made=$cache/released/$tag
  if [ ! -d "$made" ]; then
    [ -n "$work" ] || prepare
    compile "$commit" "$tag"
    mkdir -p "$cache/released"; mv "$work/$tag/made" "$made"
  fi
  echo "$made"
done
