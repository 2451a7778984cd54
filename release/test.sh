#!/bin/bash
# test.sh [--quick] DIRECTORY: shows that the release in DIRECTORY, which is built if it is missing, works without this clone, that its crates can be
# packaged and installed, and that another clone gives the same bytes. The last takes as long as the release itself; --quick leaves it out.
set -Eeuo pipefail; cd "$(dirname "$0")/.."
quick=; [ "${1:-}" != --quick ] || { quick=1; shift; }
dist=$(realpath "${1:?test.sh [--quick] DIRECTORY}") source=$PWD
trap 'echo "test.sh: line $LINENO failed: $BASH_COMMAND" >&2' ERR
git diff --quiet HEAD || { echo "test.sh: commit your changes first, because other clones do not have them" >&2; exit 1; }
[ -e "$dist/SHA256SUMS" ] || release/build.sh "$dist"
unset ARCH
# shellcheck source=cross.sh
. release/cross.sh
arch=$host
e2e/helm/install.sh
work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
say() { printf '%5d s  %s\n' $SECONDS "$*"; }

# The main job of the program, in a folder with nothing but an example.
works() (                                            # program
  cd "$(mktemp -d -p "$work")"; cp "$source"/examples/redis/* .
  [ "$("$1" --version)" = "guardian $version" ]
  "$1" lint -f . | grep '^0 errors' > /dev/null
  "$1" simulate -f . --scenario crash | grep 'rejoin Succeeded' > /dev/null
  "$1" inject -f . | grep 'name: guardian-init$' > /dev/null
)

say "the files are complete, and the programs run"
cp -r "$dist" "$work/files"; cd "$work/files"
sha256sum --quiet --check SHA256SUMS
diff <(sed 's/^[^ ]*  //' SHA256SUMS) <(find . -type f ! -name SHA256SUMS -printf '%P\n' | LC_ALL=C sort)
programs=stateful-guardian-$version-linux-$arch.tar.gz
tar -xzf "$programs"
for program in guardian guardian-hook; do readelf -lW $program | awk '/INTERP/ { exit 1 }'; done
works "$PWD/guardian"
# As bash does after `guardian dash` and the tab key.
[ "$(bash --norc -c '. completions/guardian.bash; complete -p guardian > /dev/null && COMP_WORDS=(guardian dash) COMP_CWORD=1 &&
  _guardian guardian dash guardian && echo "${COMPREPLY[@]}"')" = dashboard ]
grep -A1 "uri: .*$programs\$" guardian.yaml | grep "sha256: $(sha256sum < "$programs" | cut -d' ' -f1)\$" > /dev/null

say "the command resolves host names on another distribution"
"$source/release/test-name-resolution.sh" "$PWD/guardian"

say "the image has these programs, and the name that the installations refer to"
mkdir image; tar -xf "stateful-guardian-$version-image-$arch.tar" -C image
for layer in $(jq -r '.[].Layers[]' image/manifest.json); do tar -xf "image/$layer" -C image; done
cmp guardian image/bin/guardian; cmp guardian-hook image/guardian-hook
named=$(sed -n 's/^ *image: //p' install.yaml | sort -u)
jq -e --arg named "$named" '.[].RepoTags | index($named)' image/manifest.json > /dev/null

say "install.yaml and the chart make the objects of manifests/base"
# `inject` prints what is no StatefulSet unchanged, as one object per line. Only Helm needs to be told what to keep.
objects() {
  ./guardian inject -f - --policy "$source/examples/redis/policy.yaml" -o json | jq -sS 'sort_by(.kind, .metadata.name)[]
    | del(.metadata.annotations["helm.sh/resource-policy"]) | del(.metadata.annotations | select(. == {}))'
}
kubectl kustomize "$source/manifests/base" | objects > base
objects < install.yaml | diff base -
helm template guardian "stateful-guardian-$version.tgz" --namespace stateful-guardian | objects | diff base -

say "the SBOM has every crate"
jq -r '.metadata.component, .components[] | "\(.name) v\(.version)"' "stateful-guardian-$version-sbom.cdx.json" | sort -u > listed
(cd "$source"; cargo tree --locked --package stateful-guardian --package guardian-hook --edges normal --prefix none --format '{p}') |
  sed -n 's/^\([^ ]* v[^ ]*\).*/\1/p' | sort -u | comm -23 - listed | diff /dev/null -

say "the crates can be packaged"
git clone --quiet "$source" "$work/clone"; cd "$work/clone"
cargo package --quiet --locked --workspace --no-verify --target-dir "$work/packaged"

# A registry that has them, for a user who has nothing else: neither this clone nor its settings for cargo.
say "cargo installs the program from packages, and from a git repository"
mkdir "$work/home"
cargo vendor --quiet --locked --versioned-dirs "$work/registry"
printf '[source.crates-io]\nreplace-with = "packages"\n[source.packages]\ndirectory = "%s"\n' "$work/registry" > "$work/home/config.toml"
for package in "$work"/packaged/package/*.crate; do
  tar -xzf "$package" -C "$work/registry"
  echo "{\"files\": {}, \"package\": \"$(sha256sum < "$package" | cut -d' ' -f1)\"}" > "$work/registry/$(basename "$package" .crate)/.cargo-checksum.json"
done
# Debug builds, because the code is the same. The second one finds most dependencies compiled.
installs() (                                         # what
  rustc=$(rustc --print sysroot)/bin; cd "$work/home"
  CARGO_HOME=$PWD CARGO_TARGET_DIR=$work/built PATH=$rustc:$PATH cargo install --quiet --locked --debug --force "$@"
  works "$work/home/bin/guardian"
)
installs stateful-guardian
installs --git "file://$work/clone" stateful-guardian

if [ -z "$quick" ]; then
  say "another clone gives the same bytes"
  mkdir "$work/again"
  find "$dist" -name '*64.tar*' ! -name "*-$arch.tar*" -exec cp -t "$work/again" {} +
  URL=$(sed -n 's|^ *uri: \(.*\)/.*|\1|p' "$dist/guardian.yaml" | head -1) CARGO_TARGET_DIR=$work/built/again \
    release/build.sh "$work/again" > "$work/log" 2>&1 || { cat "$work/log"; exit 1; }
  diff "$dist/SHA256SUMS" "$work/again/SHA256SUMS"
fi
say "passed"
