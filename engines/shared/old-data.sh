# shellcheck shell=sh
# What the checks before a server's start have in common. They only read, and stop the pod only on evidence: in any doubt, the server starts.
# A script that includes this file defines is_database FOLDER.
. ../postgres/scripts/mounts.sh

# stop REASON keeps the server from starting, unless its owner has allowed this version and this folder.
stop() {
  [ -z "${GUARDIAN_ALLOW_DATA_CHANGE:-}" ] || return 0
  echo "$1 Nothing was changed. Go back to the previous image and folder. To start anyway, annotate the StatefulSet with stateful-guardian.io/allow-data-change=TAG_OF_THE_IMAGE, or TAG_OF_THE_IMAGE/2 if it has that value already, and run kubectl rollout restart." >&2
  exit 1
}

is_empty() {
  for entry in "$1"/*; do
    case $entry in */lost+found) ;; *) [ ! -e "$entry" ] || return 1;; esac
  done
}

# Prints the mount points of the pod's writable volumes.
volumes() {
  [ -r /proc/self/mountinfo ] || return 0
  while read -r _ _ _ source point options _; do
    case $options:$source in ro* | *kubernetes.io~empty-dir*) continue;; esac
    case ${point#?}/ in "$point" | proc/* | sys/* | dev/* | guardian/*) ;; *) echo "$point";; esac
  done < /proc/self/mountinfo
}

# find_other_database FOLDER sets `other` to a database on the volume of a folder. If the folder is on no volume, it searches all
# volumes, provided that the manifests name the folder, or that the script has set `image_folder` because the image names it.
find_other_database() {
  find_mount "$1"
  if ! is_container_storage; then roots=$mount_point; elif [ -n "${GUARDIAN_FOLDER:-}${image_folder:-}" ]; then roots=$(volumes); else return 1; fi
  find_database_below "$roots"
}

# find_database_below FOLDERS sets `other` to a database that is at most three levels below one of these folders.
find_database_below() {
  for root in $1; do
    for other in "$root" "$root"/* "$root"/*/* "$root"/*/*/*; do
      if is_database "$other"; then return 0; fi
    done
  done
  return 1
}

# Tells the runner if no volume has a database. The controller then decides whether the pod may start empty.
end_if_empty() {
  roots=$(volumes)
  if [ -n "$roots" ] && ! find_database_below "$roots"; then exit "${GUARDIAN_EXIT_IF_EMPTY:-0}"; fi
}

# would_start_beside_old_data FOLDER succeeds if the server would create a database there, although the volume has one in `other`.
# A folder that the manifests do not name is a guess, which counts only if it is empty.
would_start_beside_old_data() {
  ! is_database "$1" && { [ -n "${GUARDIAN_FOLDER:-}" ] || is_empty "$1"; } && find_other_database "$1"
}

stop_for_old_data() { stop "$1 would start empty in $2, although there is a database in $other."; }
