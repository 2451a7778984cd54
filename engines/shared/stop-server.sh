#!/bin/sh
# As `stop`, it sends STOP_SIGNAL to a server that does not get the signal of Kubernetes. As `inspect`, it only reports such a server.
# SERVER_PROGRAMS has the possible names of the server's process.
# shellcheck disable=SC2086 # SERVER_PROGRAMS is a list.
set -u
. ./stop-signal.sh

if [ "$GUARDIAN_HOOK" = inspect ]; then
  echo 'ok: The stop signal is checked.'
  report_stop_signal $SERVER_PROGRAMS
  exit 0
fi

find_unsignalled_server $SERVER_PROGRAMS || exit 0
# Some servers exit without saving their data when they get a second signal.
note=${GUARDIAN_DIR:-/guardian}/stop-signal-$unsignalled_pid
[ ! -e "$note" ] || exit 0
kill -s "${STOP_SIGNAL:-TERM}" "$unsignalled_pid" || exit 1
{ echo sent > "$note"; } 2> /dev/null || true
