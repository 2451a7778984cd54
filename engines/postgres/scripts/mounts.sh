# shellcheck shell=sh
# find_mount FOLDER sets `mount_point` to that of the folder's file system, `mount_source` to the directory that is mounted there, and
# `mount_details` to the rest of its line. They are empty if the folder is part of the container's own file system.
find_mount() {
  mount_point='' mount_source='' mount_details=''
  [ -r /proc/self/mountinfo ] || return 0
  while read -r _ _ _ source point _details; do
    case $1/ in "$point"/*) [ ${#point} -lt ${#mount_point} ] || mount_point=$point mount_source=$source mount_details=$_details;; esac
  done < /proc/self/mountinfo
}

# Succeeds if the mount that find_mount has found ends with its container. containerd, CRI-O and Docker make one for each VOLUME of the
# image. Docker's has a name of 64 digits. The PVCs of kind lie below such a volume, and are not meant.
is_container_storage() {
  case $mount_source in "" | *cri/containers/*/volumes/* | *containers/*/userdata/volumes/*) return 0;; esac
  _volume=${mount_source##*volumes/}
  [ ${#_volume} = 70 ] && [ "${_volume#*/}" = _data ]
}

# is_persistent FOLDER succeeds if the folder's mount is in GUARDIAN_VOLUMES, which comes from the pod's spec. Only without that list does
# the mount table decide, in which a PVC on tmpfs looks like an emptyDir.
# shellcheck disable=SC3013 # dash and BusyBox have -ef.
is_persistent() {
  find_mount "$(cd -P "$1" 2> /dev/null && pwd || echo "$1")"
  if [ "${GUARDIAN_VOLUMES-unknown}" = unknown ]; then
    case "$mount_source $mount_details" in *kubernetes.io~empty-dir* | *' - tmpfs '*) return 1;; esac
    ! is_container_storage
  else
    printf '%s\n' "${GUARDIAN_VOLUMES:-}" | (
      while read -r point; do [ ! "$point" -ef "$mount_point" ] || exit 0; done
      exit 1
    )
  fi
}

# Prints a line of the preflight task about the volume of this folder.
report_volume() {
  if is_persistent "$1"; then
    echo "ok: The data in $1 is on a volume."
  elif [ "${mount_source#*kubernetes.io~empty-dir}" != "$mount_source" ]; then
    echo "error: The data in $1 is on an emptyDir, so replacing the pod loses it. Dump it, and then turn on persistence. [data-not-on-volume]"
  else
    echo "error: The data in $1 is on no volume that outlives the pod, so a restart loses it. Dump it, and then mount a PVC there. [data-not-on-volume]"
  fi
}

# Prints a line of `inspect` if this folder is on no persistent volume.
report_missed_volume() { [ "${GUARDIAN_VOLUMES-unknown}" = unknown ] || is_persistent "$1" || report_volume "$1"; }
