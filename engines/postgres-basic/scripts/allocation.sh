# shellcheck shell=sh disable=SC2154 # room.sh measures the volume, and mounts.sh finds the mount.
# Decides whether a volume gets a reserve, and brings its files to their sizes.

# Prints nothing if the data directory `folder` can have a reserve.
why_never_a_reserve() {
  find_mount "$(readlink -f "$folder/pg_wal")"
  case $mount_source in */pvc-* | ?*/*/* | '') echo 'its volume is a directory on a shared disk'; return;; esac
  [ "$(stat -c %d "$folder/pg_wal/")" != "$(stat -c %d /etc/hosts)" ] || { echo 'its volume is on the disk of its node'; return; }
  case $(stat -f -c %T "$folder/pg_wal/") in ext* | xfs | tmpfs) ;; *) echo 'its file system may compress, or share its space'; return;; esac
  _manager=${REPMGR_NODE_NAME:-}
  for _process in /proc/[0-9]*/comm; do
    { read -r _name < "$_process"; } 2> /dev/null || continue
    case $_name in patroni* | repmgrd*) _manager=$_name;; esac
  done
  [ -z "$_manager" ] && [ ! -e "$folder/patroni.dynamic.json" ] || echo 'Patroni or repmgr manages the server'
}

# Prints nothing if a new reserve fits now. One more segment must not cause the warning about a nearly full volume either.
why_no_room_for_reserve() {
  if [ "$free_mib" -lt $((8 * segment_mib)) ]; then
    echo "that needs $((8 * segment_mib)) MiB of free space"
  elif ! is_nearly_full && [ $(((free_mib - 4 * segment_mib) * 100)) -lt $((volume_mib * 15)) ]; then
    echo 'it would bring the volume to the warning at 85 %'
  fi
}

# resize NAME LEAST MOST SPARE makes a file of the reserve as large as it can be while SPARE stays free. It does not shrink below LEAST.
resize() {
  _has=$(size_of "$1")
  _wanted=$((_has + free_mib - $4))
  _least=$((_has < $2 ? _has : $2))
  _wanted=$((_wanted > $3 ? $3 : _wanted < _least ? _least : _wanted))
  if [ $_wanted -lt "$_has" ]; then
    dd if=/dev/null of="$reserve/$1" bs=1048576 seek=$_wanted 2> /dev/null
  elif [ $_wanted -gt "$_has" ]; then
    fallocate -l $((_wanted << 20)) "$reserve/$1" 2> /dev/null ||
      dd if=/dev/zero bs=1048576 count=$((_wanted - _has)) 2> /dev/null >> "$reserve/$1" || true
  fi
  free_mib=$((free_mib + _has - $(size_of "$1")))
}

# The first part yields to the server's next segment. The second one only yields the few blocks that a login, TRUNCATE or a checkpoint needs.
# If it has a whole segment for a recovery, it keeps that, unless two recycled segments can serve instead.
hold_reserve() {
  resize first 0 "$(size_of first)" $((segment_mib + 2))
  resize second $(($(size_of second) > segment_mib && ready_mib < 2 * segment_mib ? segment_mib + 1 : 8)) $((segment_mib + 4)) 2
  # Taking it back must not cause the warning about a nearly full volume.
  _spare=$((volume_mib * 15 / 100 + 3))
  if is_nearly_full || [ $_spare -lt $((segment_mib + 2)) ]; then _spare=$((segment_mib + 2)); fi
  resize first "$(size_of first)" $((2 * segment_mib - 4)) $_spare
}
