# shellcheck shell=sh disable=SC2154 # The caller sets `info`.
# A policy that chooses the primary promises to keep every write that a replica has.
report_missing_append_only_file() {
  [ "$(field aof_enabled "$info")" = 0 ] || return 0
  echo "error: Redis has no append-only file, so a crashed primary returns with its last snapshot, and its replicas copy that. Run CONFIG SET" \
    "appendonly yes in each pod, and only then add appendonly yes to the configuration. [loses-writes]"
}
