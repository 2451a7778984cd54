# shellcheck shell=sh
# is_on_persistent_volume FOLDER fails for a folder in the container's own file system, in an emptyDir, or in memory.
is_on_persistent_volume() {
  awk -v folder="$1/" '
    index(folder, $5 "/") == 1 && length($5) >= longest { longest = length($5); lasts = $0 !~ "kubernetes.io~empty-dir| - tmpfs " }
    END { exit !lasts }' /proc/self/mountinfo
}
