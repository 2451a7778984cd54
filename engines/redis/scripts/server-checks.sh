# shellcheck shell=sh
# The checks of `guardian check` that all Redis policies share. Each prints lines that begin with `ok:`, `warning:` or `error:`.
. ../../postgres/scripts/mounts.sh

# config_value NAME prints a setting, and fails if CONFIG is renamed or forbidden.
config_value() { _reply=$(cli config get "$1" 2> /dev/null) && echo "$_reply" | sed -n 2p; }

# Sets `info` for the other checks. Without a login, it ends the script.
check_login() {
  case $REDIS_CLI in *--tls*) _how="port $REDIS_PORT with TLS";; *) _how="port $REDIS_PORT";; esac
  if info=$(cli info 2>&1); then echo "ok: The hooks can log in on $_how."; else
    case $info in
    *NOAUTH* | *WRONGPASS*) echo "error: $NO_LOGIN.";;
    *NOPERM*) echo "error: The user of the hooks may not run INFO. Set with.user and with.passwordFile to an administrator.";;
    *) echo "error: Redis does not answer on $_how (${info%%"$NEWLINE"*}). Set with.port, and for TLS with.tlsFolder.";;
    esac
    exit 0
  fi
  case $REDIS_CLI in *--insecure*) echo "warning: The hooks find no CA certificate, so they do not verify the servers. Set with.tlsFolder to a folder with ca.crt.";; esac
}

check_volume() {
  _folder=$(config_value dir) || { find_data_folder; _folder=$DATA_FOLDER; }
  if is_persistent "$_folder"; then echo "ok: The data folder $_folder is on a volume."; else
    echo "warning: The data folder $_folder is not on a persistent volume, so each new pod starts empty, and its replicas copy that. Turn on persistence in the chart."
  fi
}

check_persistence() {
  _advice="Run CONFIG SET appendonly yes in each pod, and then add appendonly yes to the chart's configuration."
  if [ "$(field aof_enabled "$info")" = 1 ]; then
    echo "ok: Redis has an append-only file, so its data survives a crash."
  elif _points=$(config_value save) && [ -z "$_points" ]; then
    echo "warning: Redis saves no data, so a restarted primary is empty, and its replicas copy that. Unless it is a cache: $_advice"
  else
    echo "warning: Redis has only snapshots, so a crashed primary loses all writes since the last one, also in its replicas. $_advice"
  fi
}

# Every pod needs masterauth if the role of the primary can move.
check_replication_login() {
  [ -n "${REDISCLI_AUTH:-}" ] && [ "${GUARDIAN_REPLICAS:-1}" -gt 1 ] || return 0
  _password=$(config_value masterauth) || return 0
  if [ -n "$_password" ]; then echo "ok: This pod has a password with which it can replicate another one."; else
    echo "error: Redis needs a password, but masterauth is not set, so this pod cannot become a replica. Add masterauth to its configuration."
  fi
}

check_replication() {
  _source=$(field master_host "$info") _replicas=$(field connected_slaves "$info")
  if [ "$(field master_link_status "$info")" = up ]; then
    echo "ok: This pod replicates $_source."
  elif [ -n "$_source" ]; then
    echo "error: This replica is not connected to its primary $_source, so an update would stop here. Check that pod, masterauth, and the log of this container."
  elif [ "${_replicas:-0}" -gt 0 ]; then
    echo "ok: This pod is a primary, and $_replicas of its replicas are connected."
  elif [ "${GUARDIAN_REPLICAS:-1}" -gt 1 ]; then
    echo "warning: This pod is a primary without a replica, so its data is unavailable while it restarts. Check whether the other pods are meant to replicate it."
  fi
}
