#!/bin/bash
# Runs the fuzz targets: `fuzz/run.sh TARGET... -- LIBFUZZER_FLAGS...`; without a TARGET, all of them.
#
# They feed random input to what reads the texts of others: requests, policies, templates, and messages between controller and pods. The documentation of each
# target says what it checks. They need a C++ compiler.
#
# It uses the pinned stable toolchain: coverage instrumentation is a pass of LLVM that every rustc has, and libFuzzer is a library. Inputs
# that increase coverage are kept in target/fuzz/corpus; inputs that fail are kept in target/fuzz/artifacts and reported.
set -euo pipefail
cd "$(dirname "$0")/.."
targets=()
while (($#)) && [[ $1 != -- ]]; do targets+=("$1"); shift; done
(($#)) && shift
((${#targets[@]})) || targets=(review policy template runner)
work=$PWD/target/fuzz
host=$(rustc -vV | sed -n 's/^host: //p')

# Inline counters for edges, and operands of comparisons. With --target, build scripts and macros are not instrumented.
flags=(-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 -Cllvm-args=-sanitizer-coverage-inline-8bit-counters
    -Cllvm-args=-sanitizer-coverage-pc-table -Cllvm-args=-sanitizer-coverage-trace-compares --cfg fuzzing -Ccodegen-units=1)
RUSTFLAGS="${flags[*]}" cargo build --locked --manifest-path fuzz/Cargo.toml --target "$host" --target-dir "$work/build"

# The golden files are the seeds.
rm -rf "$work/seeds"
mkdir -p "$work"/{artifacts,seeds/{review,policy,template,runner}} "$work"/corpus/{review,policy,template,runner}
export SEEDS=$work/seeds/review                      # the target writes them itself
cp crates/policy/src/testdata/whole.yaml crates/admission/src/tests/bad_policies/*.yaml "$work/seeds/policy/"
cp fuzz/seeds/runner/* "$work/seeds/runner/"

# Reviews have at most a few dozen KiB in practice, and policies a few. 512 MiB is ten times what a target needs with its corpus. Inputs
# take milliseconds, so a timeout of 60 s finds no false hangs even on a busy machine.
declare -A longest=([review]=65536 [policy]=16384 [template]=66 [runner]=16384)
fuzz() {                                             # target, flags...
    local target=$1; shift
    "$work/build/$host/debug/$target" -max_len="${longest[$target]}" -rss_limit_mb=512 -timeout=60 -print_final_stats=1 -verbosity=0 \
        -artifact_prefix="$work/artifacts/$target-" "$@" "$work/corpus/$target" "$work/seeds/$target" > "$work/$target.log" 2>&1 || {
        # The last lines name the input and its file.
        echo "fuzz: $target failed, see $work/$target.log:"; tail -n 40 "$work/$target.log"; return 1
    }
    awk -v target="$target" '/^stat::/ { stat[$1] = $2 } END { printf "fuzz: %-8s %s inputs, %s MB at most, nothing found\n",
        target, stat["stat::number_of_executed_units:"], stat["stat::peak_rss_mb:"] }' "$work/$target.log"
}
# All targets run at once and share the processors; the time limit is wall-clock time.
failed=0 running=()
for target in "${targets[@]}"; do fuzz "$target" "$@" & running+=($!); done
for pid in "${running[@]}"; do wait "$pid" || failed=1; done
exit "$failed"
