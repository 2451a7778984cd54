# shellcheck shell=sh
# shellcheck disable=SC2154 # storage.sh sets `folder`.
# The checks of `guardian check` that all Redis policies share. Each prints lines that begin with `ok:`, `warning:` or `error:`.
. ./storage.sh
. ./logins.sh

# Sets `info` for the other checks. Without a login, it ends the script.
check_login() {
  case $REDIS_CLI in *--tls*) _how="port $REDIS_PORT with TLS";; *) _how="port $REDIS_PORT";; esac
  report_client_logins
  if info=$(cli info 2>&1); then echo "ok: The hooks can query the server on $_how."; else
    case $info in
    *NOAUTH* | *WRONGPASS*) echo "error: $NO_LOGIN. [not-checked]";;
    *NOPERM*) echo "error: The user of the hooks may not run INFO. Set with.user and with.passwordFile to an administrator. [not-checked]";;
    *) echo "error: Redis does not answer on $_how (${info%%"$NEWLINE"*}). Set with.port, and for TLS with.tlsFolder. [not-checked]";;
    esac
    exit 0
  fi
  case $REDIS_CLI in *--insecure*) echo "warning: The hooks find no CA certificate, so they do not verify the servers. Set with.tlsFolder to a folder with ca.crt. [not-checked]";; esac
}

# It needs no login.
check_folder() {
  find_folder || true
  if is_on_volume; then echo "ok: The data folder $folder is on a volume."; else
    echo "warning: The data folder $folder is not on a persistent volume, so each new pod starts empty, and its replicas copy that. Turn on persistence in the chart. [data-not-on-volume]"
  fi
}

check_persistence() {
  _advice="Run CONFIG SET appendonly yes in each pod, and then add appendonly yes to the chart's configuration."
  if [ "$(field aof_enabled "$info")" = 1 ]; then
    echo "ok: Redis has an append-only file, so its data survives a crash."
  elif saves_nothing; then
    echo "warning: Redis saves no data, so a restarted primary is empty, and its replicas copy that. Unless it is a cache: $_advice [not-persistent]"
  elif ! config_value save > /dev/null && ! has_snapshot && [ "$(configured_snapshots)" != on ]; then
    echo "warning: Redis has written no file, and the hooks may not run CONFIG to see whether it will. So a restarted primary may be empty. Unless it is a cache, turn on snapshots or appendonly. [not-persistent]"
  else
    echo "warning: Redis has only snapshots, so a crashed primary loses all writes since the last one, also in its replicas. $_advice [loses-writes]"
  fi
}

# Every pod needs masterauth if the role of the primary can move.
check_replication_login() {
  [ -n "${REDISCLI_AUTH:-}" ] && [ "${GUARDIAN_REPLICAS:-1}" -gt 1 ] || return 0
  _password=$(config_value masterauth) || return 0
  if [ -n "$_password" ]; then echo "ok: This pod has a password with which it can replicate another one."; else
    echo "error: Redis needs a password, but masterauth is not set, so this pod cannot become a replica. Add masterauth to its configuration. [no-masterauth]"
  fi
}

check_replication() {
  _source=$(field master_host "$info") _replicas=$(field connected_slaves "$info")
  if [ "$(field master_link_status "$info")" = up ]; then
    echo "ok: This pod replicates $_source."
  elif [ -n "$_source" ]; then
    echo "error: This replica is not connected to its primary $_source, so an update would stop here. Check that pod, masterauth, and the log of this container. [not-replicating]"
  elif [ "${_replicas:-0}" -gt 0 ]; then
    echo "ok: This pod is a primary, and $_replicas of its replicas are connected."
  elif [ "${GUARDIAN_REPLICAS:-1}" -gt 1 ]; then
    echo "warning: This pod is a primary without a replica, so its data is unavailable while it restarts. Check whether the other pods are meant to replicate it. [no-replica]"
  fi
}
