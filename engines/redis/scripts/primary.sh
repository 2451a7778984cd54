# shellcheck shell=sh
# Functions that change the role of a server.

# setting NAME [POD] prints a setting of a running server, or nothing if CONFIG is not allowed.
setting() { cli_on "${2:-$GUARDIAN_POD}" config get "$1" 2> /dev/null | sed -n 2p; }

# hold_back POD makes a server the replica of a port at which nothing listens. It then keeps its data, refuses writes, and lets no
# other server copy it. The port is not that of `fence`, which notes when it has cut a replica off.
hold_back() { cli_on "$1" replicaof 127.0.0.1 2 > /dev/null; }

# name_primary POD EPOCH writes into the data of a master that it is the primary. It may have no replica yet, which
# min-replicas-to-write demands. No Service leads to it before it has this name.
name_primary() {
  if cli_on "$1" hset guardian primary "$1" epoch "$2" > /dev/null 2>&1; then return; fi
  needed=$(setting min-replicas-to-write "$1")
  [ -n "$needed" ] || return 1
  printf '%s\n' 'config set min-replicas-to-write 0' "hset guardian primary $1 epoch $2" "config set min-replicas-to-write $needed" |
    cli_on "$1" > /dev/null
}

# Some charts give the settings of a replica to all pods but the first. That takes the login from a peer, or else the one of the hooks.
complete_replica_settings() {
  case $REDIS_CLI in *--tls*) [ "$(setting tls-replication)" != no ] || cli config set tls-replication yes > /dev/null;; esac
  if [ -z "${REDISCLI_AUTH:-}" ] || [ -n "$(setting masterauth)" ]; then return; fi
  password=$REDISCLI_AUTH user=''
  case $REDIS_CLI in *" --user "*) user=${REDIS_CLI##* --user };; esac
  for peer in $GUARDIAN_READY_PEERS; do
    theirs=$(setting masterauth "$peer")
    if [ -n "$theirs" ]; then password=$theirs user=$(setting masteruser "$peer"); break; fi
  done
  [ -z "$user" ] || cli config set masteruser "$user" > /dev/null || true
  printf %s "$password" | cli -x config set masterauth > /dev/null || true
}
