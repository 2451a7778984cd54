# shellcheck shell=bash
# Sets `guardian` to the command, and prepares a restic repository in the new folder `work`. Benchmarks source it.
work=$(mktemp -d)
# A direct connection copies the program into its pod, so it has to be as small as that of a release.
guardian=$work/guardian
strip -o "$guardian" "$(command -v "${GUARDIAN:-guardian}")"
export RESTIC_REPOSITORY=$work/restic RESTIC_PASSWORD=bench RESTIC_CACHE_DIR=$work/cache
# This is the version that the Jobs have.
PATH=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/tools/newer-restic:$PATH

new_repository() {
  rm -rf "$RESTIC_REPOSITORY"
  restic init --quiet > /dev/null
}
