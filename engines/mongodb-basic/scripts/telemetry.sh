# shellcheck shell=sh
# turn_off_telemetry HOME keeps mongosh from calling its maker. A new home folder lacks the choice that the owner has stored.
turn_off_telemetry() {
  mkdir -p "$1/.mongodb/mongosh" && echo '{"enableTelemetry": false, "updateURL": ""}' > "$1/.mongodb/mongosh/config"
}
