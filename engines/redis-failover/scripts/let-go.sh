#!/bin/sh
# Runs in each replica when the primary is silent. Unless it answers here, this one stops following, and prints how new its data is.
set -eu
refuse() { echo "$1" >&2; exit 1; }
setting() { redis-cli -e config get "$1" | tail -n 1; }
# By its addresses, because a DNS that fails would make every primary look dead. A wrong password is an answer, too.
for address in $GUARDIAN_NEW_IP $GUARDIAN_OLD_IP; do
  case $(timeout 1 redis-cli -h "$address" ping 2> /dev/null) in "" | LOADING*) ;; *) refuse "$GUARDIAN_ABOUT answers";; esac
done
case $(redis-cli -e hget guardian primary)/$(redis-cli -e info) in
"$GUARDIAN_POD"/*role:master* | *total_net_repl_input_bytes:[1-9]*role:master*) refuse "this pod is a primary";;
esac
if [ "$GUARDIAN_REASON" = NodeLost ] && [ "$(setting min-replicas-to-write)" = 0 ]; then
  refuse "min-replicas-to-write is 0, so $GUARDIAN_ABOUT may still accept writes"
fi
# It stays a replica, of a port at which nothing listens.
said=$(redis-cli -e replicaof 127.0.0.1 1)
case $said in *Already*) ;; *) cat /proc/uptime > /tmp/cut-off || true;; esac
# The primary cannot be stopped. It refuses writes once it has missed its replicas, which it counts each second.
if [ "$GUARDIAN_REASON" = NodeLost ]; then
  read -r now _ < /proc/uptime
  since=$(cut -d' ' -f1 /tmp/cut-off) || since=
  sleep "$(echo "${since:-$now} $(setting min-replicas-max-lag) $now" | awk '{ left = $1 + $2 + 2 - $3; print (left > 0 ? left : 0) }')"
fi
# After a restart, its offset says nothing until it has copied.
redis-cli -e info | tr -d '\r' | awk -F: '{is[$1] = $2}
  END {print (is["total_net_repl_input_bytes"] > 0 ? is["master_replid"] " " is["slave_repl_offset"] : "none")}'
