# shellcheck shell=bash
# Volumes that fill up, and findings that have to last.

# with_small_volume POD MEBIBYTES gives the next pod of this name a /data with a file system of its own. `stop_small` ends both.
with_small_volume() { mkdir -p "$1.volume" && mount -t tmpfs -o "size=$2m" tmpfs "$1.volume"; }
stop_small() { stop_pod "$1" && umount --lazy "$1.volume"; }

# fill_volume POD MEBIBYTES leaves this much free.
fill_volume() {
  local filler=$1.volume/filler size
  touch "$filler"
  [ "$2" != 0 ] || { cat /dev/zero 2> /dev/null >> "$filler" || true; return; }
  # The volume is never fuller meanwhile, which could stop the server.
  size=$(($(stat -c %s "$filler") + $(stat -f -c '%a * %S' "$filler") - ($2 << 20)))
  truncate --size "$size" "$filler"
  fallocate --length "$size" "$filler"
}

# later COMMAND POD runs an inspection as if what it finds had lasted for long.
later() {
  "$@" > /dev/null
  in_pod "$2" sh -c '[ ! -e /guardian/shortages ] || sed -i "s/ [0-9]* / 0 /" /guardian/shortages'
  "$@"
}

# impatiently POLICY EXPRESSION POD runs an inspection in which sed has lowered a threshold, so that a test need not wait for minutes.
impatiently() {
  mkdir -p "$UNPACKED_POLICIES/impatient"
  script_of "$1" inspect.sh | sed "$2" > "$UNPACKED_POLICIES/impatient/inspect.sh"
  later inspect_impatiently "$3"
}
inspect_impatiently() { hook "$1" impatient inspect.sh inspect; }
