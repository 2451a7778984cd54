#!/bin/sh
# Waits until this pod has loaded its data and, as a replica, has caught up with its primary.
set -eu
. ../../redis/scripts/client.sh
. ./catch-up.sh
. ./storage.sh
. ./logins.sh

# After an upgrade with a new password, waiting is useless: the primary gets that password only when it restarts, too.
end_if_primary_has_other_password() {
  [ "$(field master_link_status "$info")" = down ] || return 0
  setting_of masterauth
  password=$(config_value masterauth) || password=${value:-${REDISCLI_AUTH:-}}
  setting_of masteruser
  user=$(config_value masteruser) || user=$value
  source=$(field master_host "$info")
  case $(ping_as "$user" "$password" -h "$source" -p "$(field master_port "$info")") in
  *WRONGPASS* | *NOAUTH* | *"without any password"*)
    fail "The primary $source rejects the password of this replica. If the password has changed, the primary has to restart, too. [primary-has-other-password]";;
  esac
}

# A former primary of Redis Cluster learns of its successor before it reports the state `ok`, so the state is checked first.
is_back() {
  state=$(cli cluster info 2> /dev/null) || state=''
  case $state in *cluster_state:fail*)
    obstacle="Redis Cluster is down, or this pod is not part of it. CLUSTER NODES shows which nodes it misses"
    return 1;;
  esac
  has_caught_up || { end_if_primary_has_other_password; return 1; }
}

wait_for_server
wait_until is_back
