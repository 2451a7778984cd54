# shellcheck shell=sh
# Fails if the volume of this folder is known to have less than 1 MiB of free space.
check_free_space() {
  free=$(df -Pk "$1" | sed -n '2s/.* \([0-9][0-9]*\)  *[0-9][0-9]*% .*/\1/p') || free=''
  [ "${free:-1024}" -ge 1024 ] ||
    fail "The volume of $1 in $GUARDIAN_POD has no space left. Enlarge its PVC, or run the task purge-binary-logs in that pod."
}
