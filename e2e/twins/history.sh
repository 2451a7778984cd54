#!/bin/bash
# history.sh SEED VERSION DIRECTORY: runs one history, and prints its verdict. run.sh has unpacked the image into the directory.
# shellcheck disable=SC2034,SC2154 # The included files share their variables.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
random=$(($1 * 2654435761 % 2147483648)) version=$2 shared=$3
. "$here/../dumps/pods.sh"
. "$here/servers.sh"
. "$here/guardian.sh"
. "$here/steps.sh"
. "$here/judge.sh"

note() { echo "$*" >&2; }

# choose VARIABLE VALUE... It has a generator of its own, because that of bash differs between versions.
choose() {
  random=$(((random * 1103515245 + 12345) % 2147483648))
  printf -v "$1" %s "${@:2 + (random >> 12) % ($# - 1):1}"
}

choose policy postgres-basic postgres
[ "$version" != 13 ] || policy=postgres-basic
choose has_released_init "${RELEASED_INIT:-false}"
choose volume_mib 300 400 600 1024 2048 30720
choose first_room_mib 140 170 200 240
choose checksums on off
choose owners_keep_mib 0 0 0 64
choose has_point_in_time false false true
choose standby none none none equal tighter
choose standby_has_slot false true
choose has_subscription false false false true
for trait in version policy has_released_init volume_mib first_room_mib checksums owners_keep_mib has_point_in_time standby \
  standby_has_slot has_subscription; do
  printf '%s ' "$trait=${!trait}" >&2
done
note

mkdir -p "$shared/history"
mount -t tmpfs tmpfs "$shared/history"
cd "$shared/history"
mkdir image
mount --bind ../image image
ip link set lo up
create_servers
begin_guarding
judge

take_one_of() {
  choose step "$@"
  note "$step"
  "$step"
  judge
}

for _ in 1 2; do
  choose leaves_mib -20 8 24 40 56 72 88 104
  choose pace slow fast
  note "The next load is $pace, and leaves $leaves_mib MiB."
  take_one_of forget_slot break_archive move_standby move_standby timed_checkpoint
  take_one_of burst_of_wal burst_of_wal sort_on_disk import grow publish
  take_one_of timed_checkpoint read_and_vacuum restart clean_up
done
if $standby_is_away; then move_standby; fi
clean_up
judge
conclude equal
