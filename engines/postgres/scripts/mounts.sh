# shellcheck shell=sh
# find_mount FOLDER sets `mount_point` to that of the folder's file system, and `mount_source` to the directory that is mounted there.
# Both are empty if the folder is part of the container's own file system.
find_mount() {
  mount_point='' mount_source=''
  [ -r /proc/self/mountinfo ] || return 0
  while read -r _ _ _ source point _; do
    case $1/ in "$point"/*) [ ${#point} -lt ${#mount_point} ] || mount_point=$point mount_source=$source;; esac
  done < /proc/self/mountinfo
}

# Succeeds if the mount that find_mount has found ends with its container. A runtime makes one for each VOLUME of the image.
is_container_storage() {
  case $mount_source in "" | *cri/containers/*/volumes/*) return 0;; esac
  return 1
}

# Prints a line of the preflight task about the volume of this folder.
report_volume() {
  find_mount "$1"
  if is_container_storage; then
    echo "error: The data in $1 is on no volume of the pod, so a restart loses it. Dump it, and then mount a PVC there."
  elif [ "${mount_source#*kubernetes.io~empty-dir}" != "$mount_source" ]; then
    echo "error: The data in $1 is on an emptyDir, so replacing the pod loses it. Dump it, and then turn on persistence."
  else
    echo "ok: The data in $1 is on the volume at $mount_point."
  fi
}
