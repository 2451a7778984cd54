# shellcheck shell=sh disable=SC2034 # No script uses all of the variables.
# measure_volume FOLDER sets `volume_mib` and `free_mib`. Like the controller, it leaves out what only root may use.
measure_volume() {
  _blocks=$(stat -f -c '%S %b %f %a' "$1" 2> /dev/null) || return 1
  # shellcheck disable=SC2086 # They are numbers.
  set -- $_blocks
  volume_mib=$(($1 * ($2 - $3 + $4) >> 20)) free_mib=$(($1 * $4 >> 20))
}

# The controller warns from the same level on.
is_nearly_full() { [ $((free_mib * 100)) -lt $((volume_mib * 15)) ] && [ "$free_mib" -lt 51200 ]; }
