#!/bin/bash
# nextest.sh FILTER [ARGUMENT...]: runs the cluster tests that a filter of nextest selects.
#
# A test that has timed out gets one more try, because a busy machine can cause that. Any other failure is final: a lost write
# that depends on a race would pass the next time. Each retry is printed, and appended to the file RETRIED for the run's summary.
set -euo pipefail
filter=$1
shift
events=$(mktemp)
trap 'rm -f "$events"' EXIT

# It names the whole workspace although only one package's tests run, so that the compiled code is that of `make test`.
run() { # filter, arguments...
  NEXTEST_EXPERIMENTAL_LIBTEST_JSON=1 cargo nextest run --locked --workspace --profile cluster --retries 0 \
    --message-format libtest-json -E "package(guardian-e2e) and ($1)" "${@:2}" > "$events"
}

# Prints the failed tests that have timed out (true), or the other ones (false). e2e/src/failure.rs marks a timeout.
failed_by_timeout() {
  jq -r --argjson wanted "$1" 'select(.type == "test" and .event == "failed")
    | (.stdout // "" | split("\n")) as $lines
    | ($lines | any(test("^=== .*(LOST WRITE|TWO PRIMARIES|DELETED VOLUME): "))) as $harmed
    | (.reason == "time limit exceeded" or ($lines | any(startswith("Error: TIMEOUT: ")))) as $late
    | select(($late and ($harmed | not)) == $wanted) | .name | sub("^[^$]*[$]"; "")' "$events"
}

status=0
run "$filter" "$@" || status=$?
# nextest exits with 100 if tests have failed, and with other codes if it could not run them.
[ $status = 100 ] || exit $status
late=$(failed_by_timeout true) final=$(failed_by_timeout false)
if [ -n "$final" ] || [ -z "$late" ]; then
  printf 'These tests have failed for another reason than a timeout, so nothing is retried:\n%s\n' "$final" >&2
  # The complete output of each test is far above, in the middle of the log.
  jq -r 'select(.type == "test" and .event == "failed") | .stdout // ""' "$events" | grep -E -A4 '^Error: |panicked at' >&2 || true
  exit $status
fi
for test in $late; do
  echo "Retrying after a timeout: $test" >&2
  status=0
  run "test(=$test)" "$@" || status=$?
  echo "$test ($([ $status = 0 ] && echo passed || echo FAILED) the second time)" >> "${RETRIED:-/dev/null}"
  [ $status = 0 ] || exit $status
done
