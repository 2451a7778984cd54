# shellcheck shell=bash
# shellcheck disable=SC2034 # The scripts use its variables.
# Reads the version, and prepares the compilers for the architecture ARCH, which is that of this machine by default.
# Scripts source it from the root of the repository.
case $(uname -m) in x86_64) host=amd64 ;; aarch64) host=arm64 ;; *) host=$(uname -m) ;; esac
export ARCH=${ARCH:-$host}
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml | head -1)
export PATH=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/tools/bin:$PATH
# What runs a program of ARCH on this machine.
emulator=()

if [ "$ARCH" != "$host" ]; then
  case $ARCH in
    amd64) processor=x86_64 ;;
    arm64) processor=aarch64 ;;
    *) echo "${0##*/}: the guardian can be built for amd64 and arm64, and not for $ARCH" >&2; exit 2 ;;
  esac
  e2e/cluster/install.sh "gcc-${processor/_/-}-linux-gnu" "libc6-dev-$ARCH-cross" >&2
  export CARGO_BUILD_TARGET=$processor-unknown-linux-gnu STRIP=$processor-linux-gnu-strip
  export "CARGO_TARGET_${processor^^}_UNKNOWN_LINUX_GNU_LINKER=$processor-linux-gnu-gcc"
  emulator=("qemu-$processor")
  [ -d "$(rustc --print sysroot)/lib/rustlib/$CARGO_BUILD_TARGET" ] || rustup target add "$CARGO_BUILD_TARGET" >&2
fi
