#!/bin/bash
# Makes $IMAGES/{pause,busybox,redis}.tar, which every node has. The databases of the examples are in databases.sh.
set -euo pipefail; NEW_CLUSTER=1; . "$(dirname "$0")/env.sh"; . "$HERE/archive.sh"
into "$IMAGES" 100                                   # 23 MiB of archives, three times that while they are packed

# pause holds a pod's network namespace; its source is part of Kubernetes.
mkdir "$T/pause"; gcc -Os -s -static -DVERSION=3.10 -o "$T/pause/pause" "$BIN/pause.c"
pack "$T/pause" pause '{"User": "65535:65535", "Entrypoint": ["/pause"]}' pause:3.10
base "$T/busybox"; pack "$T/busybox" busybox "{\"Cmd\": [\"sh\"], $ENV}" busybox:latest busybox:1.35 busybox:1.37-musl

# Debian's Redis 7 under the names of 5 and 7. As in the public image: the server of a container that runs as root becomes
# the user redis, who gets /data; protected mode is off unless asked for, so that other pods reach it.
R=$T/redis; base "$R"; mkdir "$R/data"
program "$R" redis-cli usr/local/bin/redis-cli
program "$R" redis-check-rdb usr/local/lib/redis/redis-server      # one program, which goes by its name
program "$R" setpriv usr/local/lib/redis/setpriv
cat > "$R/usr/local/bin/redis-server" <<'W'
#!/bin/sh
case "${1-}" in
  -v|--version|-h|--help|--test-memory|--check-system) ;;
  *) case " $* " in *protected-mode*) ;; *) { [ -f "${1-}" ] && grep -q '^ *protected-mode' "$1"; } || set -- "$@" --protected-mode no;; esac;;
esac
exec /usr/local/lib/redis/redis-server "$@"
W
cat > "$R/usr/local/bin/docker-entrypoint.sh" <<'W'
#!/bin/sh
set -e
case "${1-}" in -*|*.conf) set -- redis-server "$@";; esac
if [ "${1-}" = redis-server ] && [ "$(id -u)" = 0 ]; then
  find . ! -user redis -exec chown redis {} +
  exec /usr/local/lib/redis/setpriv --reuid=redis --regid=redis --clear-groups -- "$0" "$@"
fi
exec "$@"
W
chmod 755 "$R"/usr/local/bin/*
pack "$R" redis "{\"Entrypoint\": [\"docker-entrypoint.sh\"], \"Cmd\": [\"redis-server\"], \"WorkingDir\": \"/data\",
  \"ExposedPorts\": {\"6379/tcp\": {}}, \"Volumes\": {\"/data\": {}}, $ENV}" redis:5-alpine redis:5 redis:7-alpine redis:7 redis:latest
mv "$T/done" "$IMAGES"
