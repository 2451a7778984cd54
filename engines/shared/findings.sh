# shellcheck shell=sh
# The output of `preflight`, and its check of the volumes.

ok() { echo "ok: $*"; }
warning() { echo "warning: $*"; }
error() { echo "error: $*"; }

# Reports an error after which nothing else can be checked.
last_error() {
  error "$@"
  exit 0
}

# storage_of FOLDER prints `volume`, or the kind of temporary storage that holds the folder. The last mount above the folder counts.
storage_of() {
  awk -v folder="$1/" '
    index(folder, ($5 == "/" ? "" : $5) "/") == 1 && length($5) >= longest { longest = length($5); source = $4; target = $5; line = $0 }
    END {
      if (target == "/") print "the file system of the container"
      else if (index(source, "kubernetes.io~empty-dir") || index(line, " - tmpfs ")) print "an emptyDir"
      else if (source ~ "containers/[0-9a-f]+/(userdata/)?volumes/") print "a volume that the image declares for " target
      else print "volume"
    }' /proc/self/mountinfo
}

# check_volume WHAT FOLDER
check_volume() {
  if [ ! -d "$2" ]; then
    warning "$1 should be in $2, but the hooks cannot see that folder. Make sure that it is on a PersistentVolume. [not-checked]"
    return
  fi
  storage=$(storage_of "$(readlink -f "$2")")
  if [ "$storage" = volume ]; then
    ok "$1 is on a volume, in $2."
  else
    error "$1 is in $2, which is on $storage and is lost with the pod. Back it up, and mount a PersistentVolume there. [data-not-on-volume]"
  fi
}
