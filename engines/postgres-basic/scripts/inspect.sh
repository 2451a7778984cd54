#!/bin/sh
# Prints what the webhook has to know of the running server, and what is wrong although the server answers.
set -u
. ./logins.sh

. ./client.sh

. ./collations.sh

. ./shortages.sh

. ../../shared/lasting.sh

. ../../shared/stop-signal.sh

. ../../postgres/scripts/mounts.sh

. ../../postgres/scripts/linked-folders.sh

end_without_session() {
  case $about in *'too many clients'* | *'remaining connection slots'*) ;; *) fail "$about";; esac
  echo "error: All connections are in use, also for the hooks. Shrink a pool, or raise max_connections. [connections-running-out]" | keep_lasting
  echo 'partial: no session'
  exit 0
}

find_server || exit 0
can_query=false
if ! was_refused_recently; then
  if about=$(sql 'select version()' 2>&1); then can_query=true; elif ! is_refusal "$about"; then end_without_session; fi
fi

if $can_query; then
  echo "$about" | awk '{ match($2, /^[0-9.]+/); print "version: PostgreSQL", substr($2, 1, RLENGTH) } /-linux-musl/ { print "libc: musl" } /-linux-gnu/ { print "libc: glibc" }'
else
  echo "version: PostgreSQL $(cat "$data_directory/PG_VERSION")"
fi
echo "folder: $data_directory"
report_missed_volume "$data_directory"
report_stop_signal postgres postmaster
[ -z "${GUARDIAN_VOLUMES:-}" ] || report_linked_folders "$data_directory"
report_client_logins | awk '!/^ok:/'
if $can_query; then
  shortages=$(report_shortages)
  due=$(printf '%s\n' "$shortages" | keep_lasting)
  # The owner of a read-only server has to learn the cause at once.
  if is_braked; then due=$shortages; fi
  [ -z "$due" ] || printf '%s\n' "$due"
  report_collations
  report_independent_collations
else
  echo 'partial: no login'
fi
