# shellcheck shell=bash
# shellcheck disable=SC2034 # The scripts use its variables.
# Prepares the compilers for the architecture ARCH, which is that of this machine by default. Scripts source it from the root of the repository.
case $(uname -m) in x86_64) host=amd64 ;; aarch64) host=arm64 ;; *) host=$(uname -m) ;; esac
export ARCH=${ARCH:-$host}
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml | head -1)
tools=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/tools
export PATH=$tools/bin:$PATH
# What runs a program of ARCH on this machine.
emulator=()

# Without rustup's standard library for the target, it is compiled from the sources in conda-forge's package of the same compiler.
standard_library() {
  local release rust
  release=$(rustc -V | cut -d ' ' -f 2) rust=$tools/rust-$release
  [ ! -d "$(rustc --print sysroot)/lib/rustlib/$CARGO_BUILD_TARGET" ] || return 0
  if [ ! -d "$rust" ]; then
    ! timeout 60 rustup target add "$CARGO_BUILD_TARGET" || return 0
    micromamba create --yes --quiet --prefix "$rust" --override-channels --channel conda-forge --no-deps \
      {rust,rust-src,"rust-std-$(uname -m)-unknown-linux-gnu"}="$release" > /dev/null
  fi
  export PATH=$rust/bin:$PATH RUSTC_BOOTSTRAP=1 CARGO_UNSTABLE_BUILD_STD=std,panic_abort
}

if [ "$ARCH" != "$host" ]; then
  [ "$ARCH" = arm64 ] || { echo "${0##*/}: only arm64 can be built on another architecture, and not $ARCH" >&2; exit 2; }
  e2e/cluster/install.sh gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user >&2
  export CARGO_BUILD_TARGET=aarch64-unknown-linux-gnu CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc
  export STRIP=aarch64-linux-gnu-strip
  emulator=(qemu-aarch64)
  standard_library
fi
