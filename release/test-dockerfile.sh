#!/bin/bash
# test-dockerfile.sh [ARCH...]: builds the Dockerfile with buildah, and compares its image with that of `make image`. It needs root.
#
# No image is pulled. The stand-in for the Rust image is a Debian 12 with gcc and make, into which this machine's Rust is mounted, and
# the build is a debug build. Docker itself has never run this file.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=/dev/null
. e2e/cluster/env.sh
# shellcheck source=/dev/null
. "$HERE/unstable.sh"
# shellcheck source=/dev/null
. release/cross.sh
need_root
"$HERE/install.sh" buildah jq qemu-user
architectures=("${@:-$ARCH}")
T=$(mktemp -d)
trap 'rm -rf "$T"' EXIT
cargo_home=${CARGO_HOME:-$HOME/.cargo}
rust=$(rustc --print sysroot)
buildah() { command buildah --root "$T/storage" --runroot "$T/run" --storage-driver vfs "$@"; }

make_stand_in() {
  local root=$T/stand-in compilers=() container
  [[ " ${architectures[*]} " != *" arm64 "* ]] || compilers=(gcc-aarch64-linux-gnu libc6-dev-arm64-cross)
  suite=bookworm unstable "$root" root 0 gcc libc6-dev make tar util-linux dpkg "${compilers[@]}" > /dev/null
  ln -s gcc "$root/usr/bin/cc"
  # The packages are only unpacked, so that dpkg would not know them.
  printf 'Package: %s\nStatus: install ok installed\nVersion: 1\nArchitecture: all\n\n' "${compilers[@]:-none}" > "$root/var/lib/dpkg/status"
  container=$(buildah from scratch)
  buildah add --quiet "$container" "$root" /
  buildah config --env "PATH=/rust/bin:/usr/bin:/bin" --env CARGO_HOME=/cargo --env CARGO_NET_OFFLINE=true "$container"
  buildah commit --quiet --rm "$container" localhost/rust-stand-in > /dev/null
  rm -r "$root"
}

# Prints what a container runtime takes from an image: its platform, its settings and its files.
describe() { # archive
  local folder
  folder=$(mktemp -d -p "$T")
  tar -xf "$1" -C "$folder"
  jq -S '{architecture, os} + (.config | {User, Entrypoint, Env})' "$folder/$(jq -r '.[0].Config' "$folder/manifest.json")"
  jq -r '.[0].Layers[]' "$folder/manifest.json" | xargs -I{} tar --numeric-owner -tvf "$folder/{}" | awk '{ print $1, $2, $6 }' | sort -u
}

# It has a shell of its own, because the variables of one architecture do not fit the next.
check_image() ( # architecture
  arch=$1
  # This installs Rust's library for the architecture, and sets the emulator.
  # shellcheck source=/dev/null
  ARCH=$arch . release/cross.sh
  buildah build --isolation chroot --platform "linux/$arch" --pull-never --tag "localhost/built:$arch" \
    --build-arg RUST_IMAGE=localhost/rust-stand-in --build-arg PROFILE=dev --volume "$rust:/rust:ro" --volume "$cargo_home:/cargo" . > "$T/log" 2>&1 ||
    die "the build for $arch has failed: $(tail -30 "$T/log")"
  buildah push --quiet "localhost/built:$arch" "docker-archive:$T/$arch.tar"
  files=$(buildah mount "$(buildah from --pull-never --platform "linux/$arch" "localhost/built:$arch")")
  # shellcheck disable=SC2154 # cross.sh sets both.
  [ "$("${emulator[@]}" "$files/bin/guardian" --version)" = "guardian $version" ]
  "${emulator[@]}" "$files/guardian-hook" --version | grep "^guardian-hook $version " > /dev/null
  mkdir "$T/made-$arch"
  ARCH=$arch "$HERE/image.sh" "$T/made-$arch" "$files/bin/guardian" "$files/guardian-hook" > /dev/null
  diff <(describe "$T/$arch.tar") <(describe "$T/made-$arch/stateful-guardian.tar")
  say "the Dockerfile builds the image for $arch"
)

cargo fetch --quiet --locked
make_stand_in
for arch in "${architectures[@]}"; do check_image "$arch"; done
