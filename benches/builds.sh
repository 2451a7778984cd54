#!/bin/bash
# builds.sh [test|image|demo]...: compares the builds of the last commit with those of BASE, by default the last release.
#
# Each build begins in a new clone with empty caches for compiled code. Downloads are kept, because they take no processor time. The
# figure is the user and system time of all processes that the command has waited for, so the servers of the demonstration do not
# count. After `make test`, the script also edits the controller three times, and measures the time until one of its tests has passed.
# `demo` needs root. With KEEP=DIRECTORY, the clones and the logs stay there.
set -euo pipefail
repository=$(cd "$(dirname "$0")/.." && pwd)
base=${BASE:-ed325d3e}
work=${KEEP:-$(mktemp -d)}
[ -n "${KEEP:-}" ] || trap 'rm -rf "$work"' EXIT
[ $# -gt 0 ] || set -- test image demo
unset CARGO_TARGET_DIR CARGO_INCREMENTAL KUBECONFIG MAKEFLAGS

# Runs a command, and appends its processor time and its elapsed time to a file.
timed() { # file, command...
  local TIMEFORMAT='%U %S %R'
  { time "${@:2}" >> "$1.log" 2>&1; } 2>> "$1" || { tail -20 "$1.log" >&2 && return 1; }
}

edit_controller() { # file for the times
  local package=guardian-controller file=crates/controller/src/departed.rs round
  [ -e $file ] || package=stateful-guardian file=src/controller/departed.rs
  local one_test=(cargo test --locked --package "$package" --lib departed::)
  "${one_test[@]}" >> "$1.log" 2>&1
  for round in 1 2 3; do
    echo "const _: u8 = $round;" >> $file
    timed "$1" "${one_test[@]}"
  done
}

# Measures a build, unless an earlier run with KEEP has done that.
measure() ( # target of make, commit
  local clone=$work/$1-$2
  [ ! -s "$clone.times" ] || return 0
  git clone --quiet "$repository" "$clone"
  cd "$clone"
  git checkout --quiet "$2"
  export XDG_CACHE_HOME=$clone.cache GOCACHE=$clone.cache/go
  # The cluster of the demonstration must not meet a test cluster.
  [ "$1" != demo ] || export CONTEXT=none CLUSTER=bench NET=10.77.0 STATE=$clone.state
  [ "$1" != demo ] || trap 'make demo-down > /dev/null' EXIT
  timed "$clone.times" make "$1"
  [ "$1" != test ] || edit_controller "$clone.edits"
)

processor_seconds() { awk '{ printf "%d", $1 + $2 }' "$1"; }
elapsed_seconds() { cut -d' ' -f3 "$1" | sort -n | xargs; }

last=$(git -C "$repository" rev-parse --short HEAD)
for target; do
  measure "$target" "$last"
  measure "$target" "$base"
  before=$(processor_seconds "$work/$target-$base.times")
  after=$(processor_seconds "$work/$target-$last.times")
  echo "make $target: $after s of processor time, against $before s with $base, which is $((100 * after / before)) %"
  [ "$target" != test ] ||
    echo "from an edit to a test's result: $(elapsed_seconds "$work/test-$last.edits") s, against $(elapsed_seconds "$work/test-$base.edits") s"
done
