#!/bin/sh
# signal SIGNAL sends a signal to the processes of this container, except the guardian's runner and the shell that reports the end of
# this script. The containers of the pod share their processes, so the cgroup tells which ones belong to this container.
own=$(cat /proc/self/cgroup) || exit 1
signal=$1
set --
for process in /proc/[0-9]*; do
  pid=${process#/proc/}
  if [ "$pid" != $$ ] && [ "$pid" != "$PPID" ] && [ "$(cat "$process/cgroup")" = "$own" ] && [ "$(cat "$process/comm")" != guardian-hook ] && kill -0 "$pid"; then
    set -- "$@" "$pid"
  fi
done 2> /dev/null
[ $# != 0 ] || { echo "The container has no process to which this user may send a signal." >&2; exit 1; }
# Some of them may have ended meanwhile.
kill -s "$signal" "$@" 2> /dev/null || true
