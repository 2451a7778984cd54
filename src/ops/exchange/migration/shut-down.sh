#!/bin/sh
# Shuts a hidden server down: [SIGNAL PID_FILE]. Without arguments, the server is the container's first process.
set -eu
signal=${1:-TERM}
pid=1
[ $# = 0 ] || pid=$(head -n 1 "$2")

# Without the capability KILL, root has to become the server's user, as the image's entry point has done.
signal_as_owner() { "$1" "$(stat -c %u "/proc/$pid")" sh -c "kill -s $signal $pid"; }
kill -s "$signal" "$pid" || signal_as_owner gosu || signal_as_owner su-exec

# The first process ends this script together with the container, whose exit code then says whether the shutdown was clean.
while [ "$pid" = 1 ] || [ -e "$2" ]; do sleep 0.1; done
