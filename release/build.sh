#!/bin/bash
# build.sh DIRECTORY: writes the files of a release for this machine's architecture, or for ARCH, to DIRECTORY. The same programs give the same bytes.
# Files of another architecture that are there already get into the krew manifest and the checksums too.
# URL is the address of the directory in which the files will be published, for the krew manifest.
# PUBLISHED is the image as REPOSITORY:TAG@DIGEST, which the command, the chart and install.yaml then name.
set -euo pipefail; cd "$(dirname "$0")/.."
dist=${1:?build.sh DIRECTORY}; mkdir -p "$dist"; dist=$(realpath "$dist")
# shellcheck source=cross.sh
. release/cross.sh
arch=$ARCH
[ "$arch" = "$host" ] || e2e/cluster/install.sh qemu-user >&2
work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
# Names, times and owners of the files in an archive depend on nothing but its content.
pack() {                                             # archive, arguments for tar
  local archive=$1; shift
  tar --create --format=ustar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX "$@" | gzip -9n > "$archive"
}

# Messages of panics name source files, whose directories differ from machine to machine.
home=${CARGO_HOME:-$HOME/.cargo}
case $PWD$home in *' '*) echo "build.sh: the compiler's flags cannot name a path with a space: $PWD, $home" >&2; exit 1;; esac
programs() { make --no-print-directory image IMAGE="stateful-guardian:$version" FLAGS="--remap-path-prefix=$PWD=/source --remap-path-prefix=$home=/cargo"; }
built=${CARGO_TARGET_DIR:-target}/image
unset GUARDIAN_PUBLISHED_IMAGE
programs
cp "$built/stateful-guardian.tar" "$dist/stateful-guardian-$version-image-$arch.tar"
[ -z "${PUBLISHED:-}" ] || GUARDIAN_PUBLISHED_IMAGE=$PUBLISHED programs

mkdir "$work/completions"
cp LICENSE "$built/"{guardian,guardian-hook} "$work"
for shell in bash zsh fish; do "${emulator[@]}" "$work/guardian" completion $shell > "$work/completions/guardian.$shell"; done
pack "$dist/stateful-guardian-$version-linux-$arch.tar.gz" -C "$work" LICENSE completions guardian guardian-hook

cp -rL manifests/chart "$work/stateful-guardian"
[ -z "${PUBLISHED:-}" ] || sed -i "s|^  repository: .*|  repository: ${PUBLISHED%:*@*}|; s|^  tag: \"\".*|  tag: $version@${PUBLISHED#*@}|" "$work/stateful-guardian/values.yaml"
pack "$dist/stateful-guardian-$version.tgz" --exclude-from=manifests/chart/.helmignore -C "$work" stateful-guardian
{ echo "# stateful-guardian $version: manifests/base of its sources, for kubectl apply -f"; kubectl kustomize manifests/base; } > "$dist/install.yaml"
[ -z "${PUBLISHED:-}" ] || sed -i "s| stateful-guardian:$version\$| $PUBLISHED|" "$dist/install.yaml"

# The runner in the image is built from crates that the guardian has too.
cargo tree --locked --package stateful-guardian --edges normal --target x86_64-unknown-linux-gnu --target aarch64-unknown-linux-gnu \
  --prefix none --format '{p}|{l}' |
  jq -Rn --arg program stateful-guardian --rawfile lock Cargo.lock -f release/sbom.jq > "$dist/stateful-guardian-$version-sbom.cdx.json"

cd "$dist"
{
  sed "s/VERSION/v$version/" "$OLDPWD/release/krew.yaml"
  for archive in "stateful-guardian-$version-linux-"*.tar.gz; do
    of=${archive%.tar.gz}
    cat <<PLATFORM
  - selector: {matchLabels: {os: linux, arch: ${of##*-}}}
    uri: ${URL:+${URL%/}/}$archive
    sha256: $(sha256sum < "$archive" | cut -d' ' -f1)
    files:
    - {from: guardian, to: .}
    - {from: LICENSE, to: .}
    bin: guardian
PLATFORM
  done
} > guardian.yaml
find . -type f ! -name 'SHA256SUMS*' -printf '%P\n' | LC_ALL=C sort | xargs sha256sum > SHA256SUMS
cat SHA256SUMS
