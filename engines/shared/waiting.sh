# shellcheck shell=sh
# For hooks that wait until a member has caught up.

# Prints a message unless it is the same as the previous one, because a hook may wait for hours.
report() {
  if [ "$*" != "${last_report:-}" ]; then echo "$*"; fi
  last_report=$*
}

# Ends the hook in a StatefulSet with one pod.
end_if_single_pod() {
  [ "$GUARDIAN_REPLICAS" = 1 ] || return 0
  echo "$GUARDIAN_POD is the only pod, so no other pod waits for it."
  exit 0
}
