#!/bin/sh
# Checks what this policy assumes, and changes nothing.
set -eu
. ./client.sh
. ./caught-up.sh
. ../../redis-basic/scripts/volume.sh

check_seal() {
  if [ "$(value type "$state")" = shamir ]; then
    echo "warning: The server has no auto-unseal, so an update or a drain waits after each pod until it is unsealed. Have the keys ready. [manual-unseal]"
  else
    echo "ok: The server unseals itself after a restart."
  fi
}

# Prints the folder of the storage `raft` or `file` from the configuration, which is HCL or JSON.
data_folder() {
  for process in /proc/[0-9]*; do
    { read -r name < "$process/comm"; } 2> /dev/null || continue
    case $name in bao | vault) ;; *) continue;; esac
    for config in $(tr '\0' ' ' < "$process/cmdline" | grep -oE -- '-config[= ][^ ]+' | cut -c 9-); do
      cat "$config" "$config"/*.hcl "$config"/*.json 2> /dev/null || true
    done
  done | tr -d '\n' | sed -n 's/.*storage[" :{]*\(raft\|file\)"[ :]*{\([^}]*{[^}]*}\)*[^}]*path"\{0,1\} *[=:] *"\([^"]*\)".*/\3/p'
}

check_storage() {
  storage=$(value storage_type "$state")
  case $storage in
  inmem*) echo "error: The server keeps its data in memory, as in dev mode, so a restart loses all secrets. Configure a storage first. [not-persistent]";;
  raft | file)
    folder=$(data_folder)
    if [ -z "$folder" ]; then
      echo "warning: The configuration does not show the folder of the $storage storage. Check that it is on a persistent volume. [not-checked]"
    elif is_on_persistent_volume "$folder"; then
      echo "ok: The $storage storage in $folder is on a volume."
    else
      echo "error: The $storage storage in $folder is not on a persistent volume, so a new pod starts without it. Back it up before any restart. [data-not-on-volume]"
    fi;;
  *) echo "ok: The data is kept outside the pod, in $storage.";;
  esac
  if [ "$storage:${GUARDIAN_REPLICAS:-}" = raft:2 ]; then echo "warning: Raft has no majority while one of two pods restarts. Use three. [two-members]"; fi
}

check_token() {
  [ "$(value ha_enabled "$state")" = true ] && [ "${GUARDIAN_REPLICAS:-1}" -gt 1 ] || return 0
  find_token 2> /dev/null || { echo "ok: The container has no token, so a standby takes over when the active server stops."; return; }
  case $(cli "$own_url" token capabilities sys/step-down 2> /dev/null) in
  *root* | *sudo*update*) echo "ok: The container's token lets the active server step down before it is updated.";;
  *) echo "warning: The container's token has expired, or lacks update and sudo on sys/step-down. A standby takes over only when the active server stops. [not-checked]";;
  esac
}

read_state || { echo "error: $NO_ANSWER. [not-checked]"; exit 0; }
if has_caught_up || { sleep 1; has_caught_up; }; then echo "ok: The server is unsealed and up to date, and its role is $role."; else echo "error: $obstacle. [member-unhealthy]"; fi
check_seal
check_storage
check_token
