#!/bin/bash
# test-arm64.sh DIRECTORY: runs the arm64 programs of the release in DIRECTORY under QEMU. They are built if they are missing.
set -euo pipefail
cd "$(dirname "$0")/.."
export ARCH=arm64
# shellcheck source=cross.sh
. release/cross.sh
archive=$(realpath -m "${1:?test-arm64.sh DIRECTORY}/stateful-guardian-$version-linux-arm64.tar.gz") source=$PWD
[ -e "$archive" ] || release/build.sh "$1"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "test-arm64.sh: line $LINENO failed: $BASH_COMMAND" >&2' ERR
cd "$work"
tar -xzf "$archive"
guardian() { "${emulator[@]}" ./guardian "$@"; }

echo "The image has the programs of the archive, which are static and for arm64. The runner is no larger than 1.1 MB."
tar -xf "${archive%-linux-*}-image-arm64.tar"
[ "$(jq -r .architecture "$(jq -r '.[0].Config' manifest.json)")" = arm64 ]
tar -xOf "$(jq -r '.[0].Layers[0]' manifest.json)" guardian-hook | cmp - guardian-hook
for program in guardian guardian-hook; do
  LC_ALL=C readelf -hlW $program | awk '/Machine:.*AArch64/ { is_arm = 1 } /INTERP/ { is_dynamic = 1 } END { exit !is_arm || is_dynamic }'
done
[ "$(wc -c < guardian-hook)" -le 1100000 ]

echo "The command lints, simulates a crash, and injects."
cp -r "$source/examples/redis" .
[ "$(guardian --version)" = "guardian $version" ]
guardian lint -f redis | grep '^0 errors' > /dev/null
guardian simulate -f redis --scenario crash | grep 'rejoin Succeeded' > /dev/null
guardian inject -f redis -o json > injected

echo "The runner installs itself from that template, runs a request once, and ends a command at its timeout."
mkdir home
export GUARDIAN_DIR=$work/home GUARDIAN_POD=redis-sts-0 GUARDIAN_NAMESPACE=shop GUARDIAN_POD_UID=uid
GUARDIAN_SPEC=$(jq -r '.. | objects | select(.name == "GUARDIAN_SPEC").value' injected) "${emulator[@]}" ./guardian-hook install
# result ID SCRIPT prints how the runner says that the script has ended.
result() {
  local request
  request=$(jq -cn --arg id "$1" --arg script "$2" \
    '{version: 1, runId: $id, podUid: "uid", hook: "test", program: {command: ["sh", "-c", $script]}, env: {}, timeoutMs: 2000}')
  { printf '\0\0\0%b' "\\0$(printf %o ${#request})" && printf %s "$request"; } | "${emulator[@]}" ./guardian-hook run | jq -c .result
}
for _ in first again; do [ "$(result once 'echo x >> starts; exit 4')" = '{"kind":"exited","code":4}' ]; done
[ "$(cat starts)" = x ]
[ "$(result slow 'sleep 60')" = '{"kind":"timedOut"}' ]
echo "The arm64 programs have passed."
