#!/bin/sh
# Shuts a hidden server down: SIGNAL PID_FILE [PROGRAM...]. Without the file, the server is the oldest process that runs one of the
# programs, or else the container's first process.
set -eu
signal=${1:-TERM}
pid_file=$2
shift 2
pid=''
if [ -n "$pid_file" ]; then
  pid=$(head -n 1 "$pid_file")
else
  for process in /proc/[0-9]*; do
    { read -r name < "$process/comm"; } 2> /dev/null || continue
    case " $* " in *" $name "*) [ "${pid:-${process#/proc/}}" -lt "${process#/proc/}" ] || pid=${process#/proc/};; esac
  done
fi
pid=${pid:-1}

# Without the capability KILL, root has to become the server's user, as the image's entry point has done.
signal_as_owner() { "$1" "$(stat -c %u "/proc/$pid")" sh -c "kill -s $signal $pid"; }
kill -s "$signal" "$pid" || signal_as_owner gosu || signal_as_owner su-exec

is_running() {
  if [ -n "$pid_file" ]; then [ -e "$pid_file" ]; else { read -r _ _ state _ < "/proc/$pid/stat"; } 2> /dev/null && [ "$state" != Z ]; fi
}

# The first process ends this script together with the container, whose exit code then says whether the shutdown was clean.
while [ "$pid" = 1 ] || is_running; do sleep 0.1; done
