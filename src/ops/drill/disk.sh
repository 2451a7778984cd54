#!/bin/sh
# disk.sh fill FOLDER KIBIBYTES fills the volume of this size that is mounted at FOLDER. disk.sh free FOLDER undoes that.
set -eu
# PostgreSQL does not copy a file with such a name to a standby.
filler=$2/pgsql_tmp_guardian_drill
if [ "$1" = free ]; then exec rm -f "$filler"; fi

fail() { echo "$1" >&2; exit 1; }
kibibytes() { echo $(($(stat -f -c "$1 * %S / 1024" "${filler%/*}"))); }

source=$(awk -v folder="${2%/}" '$5 == folder { source = $4 } END { print source }' /proc/self/mountinfo)
case $source in */pvc-* | /*/*/* | '') fail "its volume is a directory on a shared disk";; esac
if [ "$(stat -c %d "$2")" = "$(stat -c %d /etc/hosts)" ] || [ "$(kibibytes %b)" -gt "$3" ]; then
  fail "its volume shares a file system with others"
fi
case $(stat -f -c %T "$2") in ext* | xfs | tmpfs) ;; *) fail "its file system may compress, or share its space";; esac
touch "$filler"
fallocate -l "$(($(kibibytes %a) * 1024))" "$filler" 2> /dev/null || true
# The blocks that only root may use stay free, as when the server fills its volume.
head -c "$(($(kibibytes %a) * 1024))" /dev/zero 2> /dev/null >> "$filler" || true
