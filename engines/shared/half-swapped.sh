# shellcheck shell=sh disable=SC2154 # find_mount sets `mount_point`.
# refuse_half_swapped FOLDER keeps a server from starting while a restore or a migration has moved only some files of its volume.
refuse_half_swapped() {
  find_mount "$1"
  [ -e "$mount_point/.guardian-exchange/half-swapped" ] || return 0
  echo "A restore or a migration has moved only some of the files in $mount_point. Nothing was changed. guardian status names the command that goes on." >&2
  exit 1
}

# Does so for every volume of the container, if the folder of the data is unknown. It needs old-data.sh.
refuse_any_half_swapped() { for root in $(volumes); do refuse_half_swapped "$root"; done; }
